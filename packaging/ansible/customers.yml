---
# The last part of pilot.yml: what customers need of the log.  files/customers.py has the reasons, and tasks/images.yml the nodes' settings.

- name: Give each zone an operator of its own
  hosts: nodes
  gather_facts: false
  serial: 1 # a draft has its operator's next nonce
  become: true
  tasks:
    - name: Leave out a network that may not work
      ansible.builtin.meta: end_host
      when: is_forced

    - name: Read the node's ID
      ansible.builtin.command: dsdn address --key /var/lib/dsdn-node/key --json
      register: node_address
      changed_when: false

    - name: Note it
      ansible.builtin.set_fact:
        node_id: "{{ (node_address.stdout | from_json).details.public_key }}"

    - name: Draft the change of operator
      ansible.builtin.command:
        argv: "{{ customers_script + ['draft', node_id] }}"
      delegate_to: localhost
      become: false
      register: draft
      changed_when: false

    - name: Have the node agree
      ansible.builtin.command:
        cmd: dsdn approve - --key /var/lib/dsdn-node/key --yes
        stdin: "{{ draft.stdout }}"
      register: approved
      changed_when: false
      when: draft.stdout != ''

    - name: Change the operator
      ansible.builtin.command:
        argv: "{{ customers_script + ['bind', inventory_hostname, node_id] }}"
        stdin: "{{ approved.stdout | default('') }}"
      delegate_to: localhost
      become: false
      register: bound
      changed_when: "'changed:' in bound.stderr"

- name: Prepare for the customers
  hosts: nodes
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Work with the wallet
      delegate_to: localhost
      become: false
      run_once: true # noqa: run-once[task]
      vars:
        node_ids: "{{ ansible_play_hosts | map('extract', hostvars, 'node_id') | list }}"
        with_images: "{{ ansible_play_hosts | map('extract', hostvars, 'runs_images') | list }}"
      when: not is_forced
      block:
        - name: Build and publish the bases, which takes some minutes
          ansible.builtin.command:
            argv: "{{ customers_script + ['publish', sums.package] }}"
          register: published
          changed_when: "'changed:' in published.stderr"
          when: with_images is any

        # The founders can name the publisher only once the network is open and the bases are there.
        - name: Check that the nodes can serve customers
          ansible.builtin.command:
            argv: "{{ customers_script + ['check', patience_s] + node_ids | zip(with_images) | map('join', '=') | list }}"
          register: served
          changed_when: false
          failed_when: served.rc not in [0, 3]

        - name: Write the note for customers
          ansible.builtin.template:
            src: welcome.txt.j2
            dest: "{{ inventory_dir }}/welcome.txt"
            mode: "0644"

        - name: Say what the founders must do
          ansible.builtin.debug:
            msg: "{{ ['Customers can run no scripts until this is done. Then run the playbook again.'] + served.stderr_lines }}"
          when: served.rc == 3
          failed_when: not is_opening
