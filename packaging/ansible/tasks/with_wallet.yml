---
# Runs `dsdn-host` with `wallet_arguments`, and meanwhile starts the machines that it invites.  `invited` lists them.

- name: Start the wallet's command
  ansible.builtin.command:
    argv: "{{ ['bash', playbook_dir + '/files/wallet.sh', wallet_home, 'start', invited | length] + wallet_arguments }}"
    chdir: "{{ inventory_dir }}"
  delegate_to: localhost
  become: false
  run_once: true # noqa: run-once[task]
  changed_when: true

- name: Start the invited machines
  ansible.builtin.include_tasks: service.yml
  when: role == 'node' or not is_serving

- name: Check that this machine reaches them
  ansible.builtin.wait_for:
    host: "{{ inventory_hostname }}"
    port: "{{ peer_port }}"
    timeout: "{{ patience_s }}"
    msg: >-
      Nothing answers at {{ inventory_hostname }}:{{ peer_port }}. Open that port for TCP and UDP in the firewall.
      If it is open, `journalctl -u {{ service }}` on that machine has the reason.
  delegate_to: localhost
  become: false

- name: Wait for the wallet, which writes its progress to {{ wallet_home + '/playbook/log' }}
  ansible.builtin.command:
    argv: [bash, "{{ playbook_dir }}/files/wallet.sh", "{{ wallet_home }}", wait]
  delegate_to: localhost
  become: false
  run_once: true # noqa: run-once[task]
  changed_when: false
