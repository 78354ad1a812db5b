---
# Takes the machines of an inventory to a running network, and later upgrades them (docs/guide/pilot.md).
#
# The wallet stays on the machine that runs Ansible.  The playbook runs `dsdn-host create` and `adopt` there, and gives each machine only its
# invitation.  Of the founders it knows only the public keys.
#
# It keeps no record of its own.  Each service is started with a stamp in its environment, which is a hash of its package and its settings.
# A machine is up to date if the running process has the right stamp, so a run that was interrupted between a change and its restart is
# completed by the next.  Machines that do not serve the network yet are set up all at once, and the others one at a time.

- name: Run the Celestia nodes
  ansible.builtin.import_playbook: celestia.yml

- name: Open the network
  hosts: validators:spare
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Check the new hosts
      ansible.builtin.include_tasks: tasks/check_hosts.yml
      when: is_opening or not machine.has_joined

    - name: Remove the ticket of an earlier network
      ansible.builtin.file:
        path: "{{ ticket_file }}"
        state: absent
      delegate_to: localhost
      become: false
      run_once: true # noqa: run-once[task]
      when: is_opening

    - name: Derive the keys of the zones' operators
      ansible.builtin.command:
        argv: "{{ customers_script + ['operators'] }}"
      delegate_to: localhost
      become: false
      run_once: true # noqa: run-once[task]
      register: operators
      changed_when: true
      when: is_opening

    # Only listed operators have nodes, and so only they sell.  With market_listed, a customer would have to be listed to rent a slot,
    # and could then register a node that gets the private runs of the others.
    - name: Invite the hosts
      ansible.builtin.include_tasks: tasks/with_wallet.yml
      vars:
        invited: "{{ validator_hosts }}"
        wallet_arguments: >-
          {{ ['create', settings.network] + groups.validators + ['--profile', settings.profile]
             + groups.spare | default([]) | map('regex_replace', '^', '--spare=') | list
             + settings.founders | map('regex_replace', '^', '--founder=') | list
             + operators.stdout_lines | map('regex_replace', '^', '--operator=') | list + ['--parameter=market_listed=0']
             + settings.create_options.split() }}
      when: is_opening

    - name: Start the other hosts that do not run
      ansible.builtin.include_tasks: tasks/service.yml
      when: not is_opening and not is_serving

- name: Add storage nodes and gateways
  hosts: nodes:gateways
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    # A ticket is good for a week.  Users get the one in the file.
    - name: Get a ticket
      ansible.builtin.include_tasks: tasks/ticket.yml
      when: inventory_hostname == ansible_play_hosts[0]

    - name: Find the nodes that the wallet must register
      ansible.builtin.set_fact:
        is_invited: "{{ role == 'node' and (not machine.has_joined or invitation_file is exists) }}"

    - name: Start the machines that do not run
      ansible.builtin.include_tasks: tasks/service.yml
      when: not is_invited and not is_serving

    - name: Invite the nodes
      ansible.builtin.include_tasks: tasks/with_wallet.yml
      vars:
        invited: "{{ ansible_play_hosts | map('extract', hostvars) | selectattr('is_invited') | map(attribute='inventory_hostname') | list }}"
        wallet_arguments: "{{ ['adopt'] + invited }}"
      when: is_invited

# The order is that of docs/guide/upgrade.md.  A machine that is not ready ends the run even if it is up to date, so that running the
# playbook again does not take a bad release one machine further.
- name: Upgrade one machine at a time
  hosts: gateways:nodes:spare:validators
  gather_facts: false
  serial: 1
  become: true
  tasks:
    - name: Upgrade the machine
      ansible.builtin.include_tasks: tasks/upgrade.yml
      when: is_serving and machine.stamps[service] != stamp and not is_restarted | default(false)

    - name: Wait until the machine is ready
      ansible.builtin.import_tasks: tasks/ready.yml
      vars:
        asked: ["{{ inventory_hostname }}"]

- name: Watch the network
  hosts: gateways[0]
  gather_facts: false
  become: true
  tasks:
    - name: Set up the alerts
      ansible.builtin.include_tasks: tasks/alerts.yml
      when: machine.stamps.prometheus != alerts_stamp or machine.stamps['prometheus-alertmanager'] != alerts_stamp

- name: Set the network up for its customers
  ansible.builtin.import_playbook: customers.yml

- name: Name what was skipped
  hosts: localhost
  gather_facts: false
  become: false
  tasks:
    - name: Fail if a storage node was skipped
      ansible.builtin.fail:
        msg: >-
          Skipped, because the playbook could not log in or look at them: {{ skipped_nodes | join(', ') }}.
          All other machines are up to date.  Run the playbook again when these are back, or remove them from the inventory.
      when: skipped_nodes | length > 0
