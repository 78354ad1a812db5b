---
# What must hold before a host gets an invitation.

- name: Check that the wallet expects the host
  ansible.builtin.assert:
    that: is_opening or invitation_file is exists
    fail_msg: >-
      The wallet in {{ wallet_home }} already has a network, and {{ inventory_hostname }} is not in it.
      Start `dsdn-host add --spare {{ inventory_hostname }}` or `dsdn-host replace LOST {{ inventory_hostname }}` in another terminal,
      and run the playbook again while that waits.  For a new network, set DSDN_HOME to a new folder.
    quiet: true

- name: Check that the host can pay for batches
  ansible.builtin.assert:
    that: account_utia | int >= 150000 # the fees of an idle day, and of the opening
    fail_msg: >-
      {{ account.address }} has {{ account_utia | int / 1000000 }} TIA, and needs at least 0.15.
      Send 1 TIA or more to {{ (hostvars[groups.validators[0]].celestia.stdout | from_json).address }}, and run the playbook again.
    quiet: true
  when: not machine.has_joined and not is_forced
