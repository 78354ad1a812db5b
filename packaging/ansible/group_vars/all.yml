---
# What the playbooks derive from the inventory.  Settings begin with dsdn_, and belong in the inventory.

ansible_pipelining: true
ansible_python_interpreter: /usr/bin/python3

patience_s: "{{ dsdn_patience | default(600) }}" # how long a machine may take to answer, or to get ready
is_forced: "{{ dsdn_force | default(false) | bool }}" # changes machines although some are not ready

validator_hosts: "{{ groups.validators + groups.spare | default([]) }}"
machines: "{{ validator_hosts + groups.nodes | default([]) + groups.gateways }}"
role: "{{ 'node' if 'nodes' in group_names else 'ingress' if 'gateways' in group_names else 'host' }}"
service: dsdn-{{ role }}
peer_port: 45831
metrics_port: 45832
gateway_port: 45850

packages: "{{ query('fileglob', inventory_dir + '/dsdn_*.deb') }}"
celestia_archives: "{{ query('fileglob', inventory_dir + '/celestia-node_*.tar.gz') }}"
ticket_file: "{{ inventory_dir }}/ticket"

wallet_home: "{{ lookup('env', 'DSDN_HOME') or lookup('env', 'HOME') + '/.dsdn' }}"
# The wallet keeps an invitation until its command is complete.  The invitation is the file's last word.
invitation_file: "{{ wallet_home }}/invitations/{{ inventory_hostname }}:{{ peer_port }}"

is_serving: "{{ machine.has_joined and machine.stamps[service] is not none }}"
account: "{{ celestia.stdout | from_json }}"

stamp: "{{ (sums.package + lookup('template', 'service.conf.j2')) | hash('sha256') }}"
celestia_stamp: "{{ (sums.celestia + lookup('template', 'dsdn-celestia.service.j2')) | hash('sha256') }}"
alerts_stamp: "{{ (sums.package + lookup('template', 'prometheus.yml.j2') + lookup('template', 'alertmanager.yml.j2')) | hash('sha256') }}"
