# Replaces a failed member with Ansible: nothing but ansible.builtin, no facts,
# etcdctl on the operator's machine. Run with pipelining and ControlPersist; see
# ansible.cfg.
- name: Replace a failed member
  hosts: failed
  gather_facts: false
  become: false
  vars:
    data: /var/lib/etcd
    dropin: /etc/systemd/system/etcd-member.service.d/20-clct-etcd-member.conf
    ctl: "etcdctl --endpoints={{ survivors }}"
  tasks:
    - name: Stop the unit
      ansible.builtin.systemd:
        name: etcd-member.service
        state: stopped

    - name: Find the old member
      ansible.builtin.command: "{{ ctl }} member list"
      delegate_to: localhost
      changed_when: false
      register: members

    - name: Remove it
      ansible.builtin.command: "{{ ctl }} member remove {{ old }}"
      delegate_to: localhost
      vars:
        old: "{{ (members.stdout_lines | map('split', ', ') | selectattr(2, 'equalto', inventory_hostname) | first)[0] }}"

    - name: Move its data aside
      ansible.builtin.command: "mv -T {{ data }} {{ data }}.replaced-{{ 999999999 | random }}"

    - name: Make the data directory
      ansible.builtin.file:
        path: "{{ data }}"
        state: directory
        mode: "0700"
        owner: etcd
        group: etcd

    - name: Add the new member
      ansible.builtin.command: "{{ ctl }} member add {{ inventory_hostname }} --peer-urls=http://{{ ansible_host }}:2380"
      delegate_to: localhost
      register: added

    - name: Configure it from the answer
      ansible.builtin.template:
        src: dropin.conf.j2
        dest: "{{ dropin }}"
        mode: "0644"
      vars:
        answer: "{{ dict(added.stdout_lines | select('match', '^ETCD_') | map('replace', '\"', '') | map('split', '=', 1)) }}"

    - name: Start the unit
      ansible.builtin.systemd:
        name: etcd-member.service
        state: started
        daemon_reload: true

    - name: Wait until all are healthy
      ansible.builtin.command: "{{ ctl }},http://{{ ansible_host }}:2379 endpoint health"
      delegate_to: localhost
      changed_when: false
      register: health
      until: health.rc == 0
      retries: 100
      delay: 0
