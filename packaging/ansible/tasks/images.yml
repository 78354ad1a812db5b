---
# What a node needs to run images (docs/reference/image-hosting.md).  Its settings are in service.env.j2.

- name: Install QEMU and the tools for layers
  ansible.builtin.command:
    cmd: sh -es
    stdin: |
      {{ lookup('file', 'apt.sh') }}
      update_lists
      install_packages qemu-system-x86 erofs-utils e2fsprogs
      getent group kvm || groupadd --system kvm
  changed_when: true
  when: runs_images

# A link, so that a new package brings its drop-in.
- name: Let only a node with images build sandboxes # noqa: risky-file-permissions
  ansible.builtin.file:
    src: "{{ '/usr/share/dsdn/drop-ins/compute-images.conf' if runs_images else omit }}"
    dest: /etc/systemd/system/dsdn-node.service.d/images.conf
    state: "{{ 'link' if runs_images else 'absent' }}"
