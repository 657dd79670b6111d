package labtest

// restoreNamespace follows the recipe of docs/how-to/kubernetes.md.
func (k kube) restoreNamespace() {
	k.kubectl(1, "create", "namespace", "shop")
	objects := []string{"get", "-n", "shop", "-o", `jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} {.data}{"\n"}{end}`}
	for _, name := range []string{"cart", "prices", "stock"} {
		k.kubectl(1, "create", "-n", "shop", "configmap", name, "--from-literal=name="+name)
		k.kubectl(1, "create", "-n", "shop", "secret", "generic", name, "--from-literal=pin="+name)
		objects = append(objects, "configmap/"+name, "secret/"+name)
	}
	want := k.kubectl(1, objects...)
	k.kubectl(1, "delete", "namespace", "shop", "--wait=false")
	k.eventually("the namespace is gone", func() bool { return k.kubectl(1, "get", "namespace", "shop", "--ignore-not-found") == "" })

	k.kubectl(1, "create", "namespace", "shop")
	for _, kind := range []string{"secrets", "configmaps"} {
		out := k.play("restore-keys", "prefix=/registry/"+kind+"/shop/")
		k.expect(out, "a controller may delete restored objects again", "one by one")
	}
	for host := 1; host <= k.hosts; host++ {
		if got := k.kubectl(host, objects...); got != want {
			k.t.Errorf("the API server of %s has\n%s\nwant\n%s", hostName(host), got, want)
		}
		k.expect(k.kubectl(host, "get", "-n", "shop", "secrets,configmaps"), "secret/cart", "configmap/stock")
	}
	k.kubectl(2, "label", "-n", "shop", "secret/cart", "restored=yes")
}
