---
# Waits until the machines in `asked` say that they are ready.  It asks from outside, so it tests their firewalls too.

- name: Wait for /ready
  ansible.builtin.command:
    argv: >-
      {{ ['python3', playbook_dir + '/files/await_ready.py', patience_s]
         + asked | map('regex_replace', '$', ':' ~ (gateway_port if role == 'ingress' else peer_port)) | list }}
  delegate_to: localhost
  become: false
  changed_when: false
  when: asked | length > 0 and not is_forced
