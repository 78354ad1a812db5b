---
# Runs a Celestia light node on each validator's host, and waits until it has synced.  The owner funds the first validator's account, and
# each run shares that out among the others.  pilot.yml begins with this.

- name: Check the inventory, and look at the machines
  ansible.builtin.import_playbook: survey.yml

- name: Start new Celestia nodes
  hosts: validators:spare
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Check the chain
      ansible.builtin.assert:
        that: named_chain == celestia_chain or celestia_chain is match(settings.celestia_network + '-')
        fail_msg: >-
          The network in {{ wallet_home }} is on {{ celestia_chain }}, and cannot move to {{ named_chain }}.
          The pilot's page says what to do if Mocha is reset.
        quiet: true
      run_once: true # noqa: run-once[task]

    - name: Check that a host with a network has its wallet here
      ansible.builtin.assert:
        that: not machine.has_joined or genesis_file is exists
        fail_msg: >-
          {{ inventory_hostname }} belongs to a network, but {{ wallet_home }} has none.
          Run the playbook where that network's wallet is, or name the wallet's home in DSDN_HOME.  close.yml ends a network.
        quiet: true

    - name: Install celestia-node
      ansible.builtin.include_tasks: tasks/celestia.yml
      when: machine.stamps['dsdn-celestia'] is none

- name: Show the account to fund
  hosts: validators[0]
  gather_facts: false
  become: true
  tasks:
    # A node that waits for its update may be unable to answer.  Its address is known by then, and is shown again at the end.
    - name: Show it before the nodes have synced
      when: not is_forced and machine.stamps['dsdn-celestia'] in [none, celestia_stamp]
      block:
        - name: Ask the light node for its address
          ansible.builtin.command:
            cmd: python3 - address {{ patience_s }}
            stdin: "{{ lookup('file', 'celestia_account.py') }}"
          register: funded
          changed_when: false

        - name: Show the address
          ansible.builtin.debug:
            msg: Send TIA only to {{ funded.stdout | from_json }} on {{ celestia_chain }}. The playbook shares it out.

- name: Update one Celestia node at a time
  hosts: spare:validators
  gather_facts: false
  serial: 1
  become: true
  tasks:
    - name: Update celestia-node
      ansible.builtin.include_tasks: tasks/celestia.yml
      when: machine.stamps['dsdn-celestia'] not in [none, celestia_stamp]

    - name: Wait for the light node to sync; each RETRYING stands for five minutes
      ansible.builtin.command:
        cmd: python3 - synced {{ patience_s }}
        stdin: "{{ lookup('file', 'celestia_account.py') }}"
      register: celestia
      until: celestia.rc != 6
      retries: 144
      delay: 1
      changed_when: false
      when: not is_forced

- name: Level the Celestia accounts
  hosts: validators:spare
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    # A node that loses its headers later must fetch the whole week, for its network's sake.
    - name: End the leave to skip the sync
      ansible.builtin.lineinfile:
        path: /etc/dsdn/celestia.env
        regexp: ^DSDN_CELESTIA_SKIP_SYNC=
        state: absent
      when: not machine.has_joined and not is_forced

    - name: Share out the first validator's TIA
      when: inventory_hostname == groups.validators[0] and not is_forced
      block:
        - name: Pay the poorer accounts
          ansible.builtin.command:
            cmd: python3 - level {{ patience_s }} {{ validator_hosts | map('extract', hostvars, 'celestia') | map(attribute='stdout')
              | map('from_json') | map(attribute='address') | join(' ') }}
            stdin: "{{ lookup('file', 'celestia_account.py') }}"
          register: levelled
          changed_when: levelled.rc == 0 and (levelled.stdout | from_json).paid | length > 0

        # The host takes each fall of its balance for fees, and would warn for days.  One that is out of date is restarted by pilot.yml.
        - name: Restart the host that has paid
          when: levelled is changed and is_serving and machine.stamps[service] == stamp # noqa: no-handler
          block:
            - name: Wait until the other hosts are ready
              ansible.builtin.include_tasks: tasks/ready.yml
              vars:
                asked: >-
                  {{ validator_hosts | difference([inventory_hostname]) | map('extract', hostvars) | selectattr('machine.has_joined')
                     | map(attribute='inventory_hostname') | list }}

            - name: Restart it
              ansible.builtin.systemd:
                name: "{{ service }}"
                state: restarted

            - name: Wait until it is ready
              ansible.builtin.include_tasks: tasks/ready.yml
              vars:
                asked: ["{{ inventory_hostname }}"]

    - name: Show the account
      ansible.builtin.debug:
        msg: >-
          {{ account.address }} on {{ account.chain }} has {{ account_utia | int / 1000000 }} TIA{{
          '; this is the account to fund' if inventory_hostname == groups.validators[0] else '' }}
      when: not is_forced
