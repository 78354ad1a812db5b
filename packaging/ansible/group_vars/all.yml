---
# What the playbooks derive from the inventory.  The inventory's own variables are listed in settings.yml.

ansible_pipelining: true
ansible_python_interpreter: /usr/bin/python3
# Some providers drop a connection that has been silent for four minutes.
ansible_ssh_extra_args: -o ServerAliveInterval=30

settings: "{{ lookup('dsdn', 'settings') }}"
patience_s: "{{ settings.patience }}"
is_forced: "{{ settings.force }}"

validator_hosts: "{{ groups.validators + groups.spare | default([]) }}"
machines: "{{ validator_hosts + groups.nodes | default([]) + groups.gateways }}"
unsurveyed: "{{ machines | map('extract', hostvars) | rejectattr('machine', 'defined') | map(attribute='inventory_hostname') | list }}"
skipped_nodes: "{{ unsurveyed | select('in', groups.nodes | default([])) | list }}"
role: "{{ 'node' if 'nodes' in group_names else 'ingress' if 'gateways' in group_names else 'host' }}"
service: dsdn-{{ role }}
peer_port: 45831
metrics_port: 45832
gateway_port: 45850
light_node_url: http://127.0.0.1:26658

packages: "{{ query('fileglob', inventory_dir + '/dsdn_*.deb') }}"
celestia_archives: "{{ query('fileglob', inventory_dir + '/celestia-node_*.tar.gz') }}"
ticket_file: "{{ inventory_dir }}/ticket"

wallet_home: "{{ lookup('env', 'DSDN_HOME') or lookup('env', 'HOME') + '/.dsdn' }}"
# The wallet keeps an invitation until its command is complete.  The invitation is the file's last word.
invitation_file: "{{ wallet_home }}/invitations/{{ inventory_hostname }}:{{ peer_port }}"
customers_script: [python3, "{{ playbook_dir }}/files/customers.py", "{{ wallet_home }}"]

runs_images: "{{ role == 'node' and settings.images }}"
is_serving: "{{ machine.has_joined and machine.stamps[service] is not none }}"

genesis_file: "{{ wallet_home }}/genesis.json"
# To celestia-node, mocha means the newest chain, so an update would take the light nodes away from their network.
named_chain: "{{ {'mocha': 'mocha-5', 'mainnet': 'celestia'}.get(settings.celestia_network, settings.celestia_network) }}"
celestia_chain: "{{ (lookup('file', genesis_file) | from_json).payload.da_chain_id if genesis_file is exists else named_chain }}"
account: "{{ celestia.stdout | from_json }}"
account_utia: "{{ (hostvars[groups.validators[0]].levelled.stdout | from_json).balances[account.address] }}"

stamp: "{{ (sums.package + lookup('template', 'service.env.j2') + lookup('template', 'service.conf.j2')) | hash('sha256') }}"
celestia_stamp: "{{ (sums.celestia + lookup('template', 'celestia.env.j2')) | hash('sha256') }}"
alerts_stamp: "{{ (sums.package + lookup('template', 'prometheus.yml.j2') + lookup('template', 'alertmanager.yml.j2')) | hash('sha256') }}"
