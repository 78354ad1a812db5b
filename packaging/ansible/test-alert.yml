---
# Checks that Prometheus reads every machine, and sends one alert to the inventory's receiver.

- name: Check the inventory
  ansible.builtin.import_playbook: check.yml

- name: Test the alerts
  hosts: gateways[0]
  gather_facts: false
  tasks:
    - name: Send an alert, and wait until the receiver has taken it
      ansible.builtin.command:
        cmd: python3 - {{ patience_s }} {{ machines | join(' ') }}
        stdin: "{{ lookup('file', 'send_alert.py') }}"
      register: alert
      changed_when: true

    - name: Show the result
      ansible.builtin.debug:
        msg: "{{ alert.stdout_lines }}"
