# Takes a cluster to another release of etcd with Ansible, as somebody does who is careful: a
# snapshot first, one member at a time, the leader last and moved away before. Nothing but
# ansible.builtin, no facts, etcdctl on the operator's machine. Run with pipelining and
# ControlPersist; see ansible.cfg. Hosts are named by their addresses.
- name: Look first
  hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - name: All are healthy
      ansible.builtin.command: "etcdctl --endpoints={{ endpoints }} endpoint health"
      changed_when: false

    - name: Save a snapshot
      ansible.builtin.command: "etcdctl --endpoints={{ endpoints.split(',')[0] }} snapshot save {{ snapshot }}"

    - name: Find the leader
      ansible.builtin.command: "etcdctl --endpoints={{ endpoints }} endpoint status -w json"
      changed_when: false
      register: status

    - name: Put it last
      ansible.builtin.add_host:
        name: "{{ item.Endpoint | urlsplit('hostname') }}"
        groups: in_order
        member: "{{ '%x' % item.Status.header.member_id }}"
        leads: "{{ item.Status.header.member_id == item.Status.leader }}"
      loop: "{{ members | rejectattr('Status.header.member_id', 'equalto', leader) + members | selectattr('Status.header.member_id', 'equalto', leader) }}"
      loop_control:
        label: "{{ item.Endpoint }}"
      changed_when: false
      vars:
        members: "{{ status.stdout | from_json }}"
        leader: "{{ members[0].Status.leader }}"

- name: Upgrade
  hosts: in_order
  serial: 1
  max_fail_percentage: 0
  gather_facts: false
  tasks:
    - name: Copy the program
      ansible.builtin.copy:
        src: "{{ source }}"
        dest: /usr/local/bin/etcd
        mode: "0755"
        backup: true

    - name: Move the leadership away
      ansible.builtin.command: "etcdctl --endpoints=http://{{ inventory_hostname }}:2379 move-leader {{ hostvars[groups.in_order[0]].member }}"
      delegate_to: localhost
      when: leads

    - name: Restart the unit
      ansible.builtin.systemd:
        name: etcd.service
        state: restarted

    - name: Wait until all are healthy
      ansible.builtin.command: "etcdctl --endpoints={{ endpoints }} endpoint health"
      delegate_to: localhost
      changed_when: false
      register: health
      until: health.rc == 0
      retries: 100
      delay: 0

- name: Look once more
  hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - name: All run the new release
      ansible.builtin.command: "etcdctl --endpoints={{ endpoints }} endpoint status -w json"
      changed_when: false
      register: status
      until: status.stdout | from_json | map(attribute='Status.version') | unique == [version]
      retries: 100
      delay: 0
