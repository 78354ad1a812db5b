#include "products/compute/runtimes/vm/identity.h"

#include "products/compute/runtimes/vm/inside.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NOBODY = 65534 };

static bool becomes_nobody(void)
{
    if (geteuid() != 0) return false;
    FILE *map = fopen("/proc/self/uid_map", "re");
    if (!map) return true;
    bool mapped = false;
    for (char line[80], *at; !mapped && fgets(line, sizeof line, map);) {
        unsigned long first = strtoul(line, &at, 10);
        (void)strtoul(at, &at, 10);
        mapped = first <= NOBODY && NOBODY - first < strtoul(at, NULL, 10);
    }
    (void)fclose(map);
    return mapped;
}

uid_t dsdn_vm_host_user(void)
{
    return becomes_nobody() ? NOBODY : geteuid();
}

bool dsdn_vm_stays_root(void)
{
    struct stat proc; /* it belongs to the machine's root in every namespace */
    return geteuid() == 0 && !becomes_nobody() && (stat("/proc", &proc) != 0 || proc.st_uid == 0);
}

static bool write_file(pid_t pid, const char *name, const char *text)
{
    char path[64];
    (void)snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool good = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);
    int kept = errno;
    if (fd >= 0) close(fd);
    errno = kept;
    return good;
}

/* A device such as /dev/kvm is opened through its group. */
static gid_t group_of_nobody(const struct dsdn_vm_tool *tool)
{
    struct stat st;
    for (size_t i = 0; tool && i < tool->file_cnt; i++)
        if (stat(tool->files[i].path, &st) == 0 && S_ISCHR(st.st_mode) && !(st.st_mode & S_IWOTH) &&
            st.st_gid)
            return st.st_gid;
    return NOBODY;
}

bool dsdn_vm_give_identity(pid_t pid, const struct dsdn_vm_tool *tool)
{
    char user[64], group[64];
    bool nobody = becomes_nobody();
    (void)snprintf(user, sizeof user, "%d %u 1\n", DSDN_VM_USER, nobody ? NOBODY : geteuid());
    (void)snprintf(group, sizeof group, "%d %u 1\n", DSDN_VM_USER,
                   nobody ? group_of_nobody(tool) : getegid());
    /* When memory gets short, the program goes first, then dsdn-guest, and the node last. */
    bool ranked = (tool && tool->is_guest && write_file(pid, "oom_score_adj", "500")) ||
                  write_file(pid, "oom_score_adj", "1000");
    return ranked && (nobody || write_file(pid, "setgroups", "deny")) && write_file(pid, "gid_map", group) &&
           write_file(pid, "uid_map", user);
}

int dsdn_vm_share_files(const struct dsdn_vm_tool *tool, struct dsdn_error *error)
{
    bool nobody = becomes_nobody();
    for (size_t i = 0; i < tool->file_cnt; i++) {
        const struct dsdn_vm_file *file = &tool->files[i];
        struct stat st;
        if (stat(file->path, &st) != 0) return dsdn_fail_errno(error, errno, "opening %.300s", file->path);
        bool usable = st.st_uid == NOBODY || st.st_mode & (file->writable ? S_IWOTH : S_IROTH);
        if (nobody && !usable && !S_ISCHR(st.st_mode) && chown(file->path, NOBODY, NOBODY) != 0)
            return dsdn_fail_errno(error, errno, "giving %.300s to the sandbox's user", file->path);
    }
    return DSDN_OK;
}
