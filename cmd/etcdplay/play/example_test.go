package play_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/play"
)

func Example() {
	play.ServeHost() // first in main
	state, err := os.MkdirTemp("", "state")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(state) // a real program keeps it, to resume runs
	op, err := play.Open(play.Config{StateDir: state},
		play.Request{Playbook: "testdata/look.hcl", Inventory: "testdata/inventory.hcl", Vars: []string{"path=/etc"}})
	if err != nil {
		log.Fatal(err)
	}
	defer op.Close()
	plan, err := op.Plan(context.Background())
	if err != nil {
		log.Panic(err) // unlike Fatal, it lets Close run
	}
	result, err := op.Run(context.Background(), plan) // show the plan and ask before this
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(plan.MayChange(), result.Outputs["exists"].True())
	// Output: false true
}
