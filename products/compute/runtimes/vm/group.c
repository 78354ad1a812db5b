#include "products/compute/runtimes/vm/group.h"

#include "products/compute/runtimes/vm/allowance.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* Then comes the number of the program's first process. */
#define PREFIX "dsdn-vm-"

static bool put(const char *group, const char *name, const char *text)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s/%s", group, name) >= (int)sizeof path) {
        errno = ENAMETOOLONG;
        return false;
    }
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) return false;
    bool good = write(fd, text, strlen(text)) == (ssize_t)strlen(text);
    int kept = errno;
    close(fd);
    errno = kept;
    return good;
}

static bool set(const char *group, const char *name, uint64_t value)
{
    char text[32];
    snprintf(text, sizeof text, "%" PRIu64, value);
    return put(group, name, text);
}

/* The groups below get only the limits that this one hands on.  It may do so already, or not be ours to change: the next step tells,
 * and of each limit by itself.  False: it cannot, because there are processes in it. */
static bool hand_on(const char *group)
{
    if (!put(group, "cgroup.subtree_control", "+memory")) return errno != EBUSY;
    (void)put(group, "cgroup.subtree_control", "+pids");
    return true;
}

/* Who is killed cannot remove the group of his program.  A group is needed until its first process was waited for; `fresh` is one
 * that has none yet. */
static void sweep(const char *folder, pid_t fresh)
{
    DIR *dir = opendir(folder);
    if (!dir) return;
    for (const struct dirent *e; (e = readdir(dir));) {
        if (strncmp(e->d_name, PREFIX, strlen(PREFIX)) != 0) continue;
        pid_t first = (pid_t)strtol(e->d_name + strlen(PREFIX), NULL, 10);
        if (first == fresh || (getpgid(first) < 0 && errno == ESRCH)) unlinkat(dirfd(dir), e->d_name, AT_REMOVEDIR);
    }
    closedir(dir);
}

int dsdn_vm_group_enter(const struct dsdn_vm_options *o, pid_t pid, char **path, struct dsdn_error *error)
{
    *path = NULL;
    if (!o->cgroup) return DSDN_OK;
    if (!hand_on(o->cgroup))
        return dsdn_fail(error, DSDN_E_IO, "cannot sandbox programs, because the cgroup %s has processes of its own", o->cgroup);
    sweep(o->cgroup, pid);
    char *group;
    if (asprintf(&group, "%s/" PREFIX "%d", o->cgroup, (int)pid) < 0)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the name of a cgroup");
    const struct {
        const char *name;
        uint64_t value;
    } limits[] = {{"memory.max", o->memory_bytes},
                  {"memory.oom.group", !o->tool}, /* dsdn-guest outlives its command */
                  {"pids.max", dsdn_vm_allowance_of(o).tasks}, {"cgroup.procs", (uint64_t)pid}};
    const char *lacks = mkdir(group, 0755) ? "a cgroup of its own" : NULL;
    for (size_t i = 0; !lacks && i < sizeof limits / sizeof *limits; i++)
        if (!set(group, limits[i].name, limits[i].value)) lacks = limits[i].name;
    if (!lacks && !set(group, "memory.swap.max", 0) && errno != ENOENT) lacks = "memory.swap.max"; /* there may be no swap */
    *path = group;
    if (!lacks) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_IO, "cannot sandbox programs, because this machine lacks %s in the cgroup %s: %s", lacks, o->cgroup,
                     strerror(errno));
}

/* The number behind `key` in a file of the group. */
static bool get(const char *group, const char *name, const char *key, uint64_t *value)
{
    char path[PATH_MAX], line[128];
    size_t skip = strlen(key);
    bool found = false;
    if (snprintf(path, sizeof path, "%s/%s", group, name) >= (int)sizeof path) return false;
    FILE *file = fopen(path, "re");
    while (file && !found && fgets(line, sizeof line, file))
        if (strncmp(line, key, skip) == 0) found = sscanf(line + skip, "%" SCNu64, value) == 1;
    if (file) fclose(file);
    return found;
}

void dsdn_vm_group_usage(const char *path, uint64_t *processor_ns, uint64_t *memory_bytes)
{
    uint64_t us, bytes;
    if (!path) return;
    if (get(path, "cpu.stat", "usage_usec ", &us)) *processor_ns = us * 1000;
    if (get(path, "memory.peak", "", &bytes)) *memory_bytes = bytes;
}

bool dsdn_vm_group_ran_out(const char *path)
{
    uint64_t at_limit = 0, killed = 0; /* the second also counts kills for the whole machine's lack of memory */
    return path && get(path, "memory.events", "oom ", &at_limit) && get(path, "memory.events", "oom_kill ", &killed) && at_limit && killed;
}

void dsdn_vm_group_leave(char *path)
{
    if (path) rmdir(path); /* if it stays, the next start removes it */
    free(path);
}
