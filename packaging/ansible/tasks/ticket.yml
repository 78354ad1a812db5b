---
# Keeps a ticket of the last day in the file beside the inventory.

- name: Look at the saved ticket
  ansible.builtin.find:
    paths: "{{ inventory_dir }}"
    patterns: ticket
    age: -1d
  delegate_to: localhost
  become: false
  register: recent

- name: Renew the ticket
  when: not recent.matched
  block:
    - name: Ask a validator for a ticket
      ansible.builtin.command: dsdn peers invite --data /var/lib/dsdn-host
      delegate_to: "{{ (serving + groups.validators) | first }}"
      vars:
        serving: "{{ groups.validators | map('extract', hostvars) | selectattr('is_serving') | map(attribute='inventory_hostname') | list }}"
      register: ticket
      changed_when: false

    - name: Save the ticket
      ansible.builtin.copy:
        content: "{{ ticket.stdout }}\n"
        dest: "{{ ticket_file }}"
        mode: "0644"
      delegate_to: localhost
      become: false
