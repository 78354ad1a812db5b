#include "client/dev/dev.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool join(char *out, size_t cap, const char *dir, const char *name)
{
    int len = snprintf(out, cap, "%s/%s", dir, name);
    if (len >= 0 && (size_t)len < cap) return true;
    if (cap) *out = 0;
    return false;
}

static const char *user_directory(void)
{
    const char *home = getenv("HOME");
    return home ? home : ".";
}

bool dev_directory(char out[DEV_PATH_CAP])
{
    char usual[DEV_PATH_CAP], working[DEV_PATH_CAP];
    const char *dir = getenv("DSDN_DEV");
    if (!dir || !*dir) {
        if (!join(usual, sizeof usual, user_directory(), ".dsdn-dev")) return false;
        dir = usual;
    }
    if (realpath(dir, out)) return true;
    if (*dir == '/') return join(out, DEV_PATH_CAP, "", dir + 1);
    return getcwd(working, sizeof working) && join(out, DEV_PATH_CAP, working, dir);
}

static FILE *open_arguments(const char *pid_file)
{
    char pid[16], path[48];
    FILE *file = fopen(pid_file, "re");
    if (!file) return NULL;
    bool found = fscanf(file, "%15[0-9]", pid) == 1;
    fclose(file);
    if (!found) return NULL;
    snprintf(path, sizeof path, "/proc/%s/cmdline", pid);
    return fopen(path, "re");
}

/* Process IDs are reused, so the process must also have the coordinator's data directory as an argument. */
bool dev_is_running(const char *dir)
{
    char pid_file[DEV_PATH_CAP], data[DEV_PATH_CAP], *argument = NULL;
    size_t cap = 0;
    bool found = false;
    if (!join(pid_file, sizeof pid_file, dir, "coordinator.pid") || !join(data, sizeof data, dir, "coordinator")) return false;
    FILE *arguments = open_arguments(pid_file);
    if (!arguments) return false;
    while (!found && getdelim(&argument, &cap, 0, arguments) > 0) found = strcmp(argument, data) == 0;
    free(argument);
    fclose(arguments);
    return found;
}

static bool has_joined(const char *home)
{
    static const char *const settings[] = {"network", "dsdn.toml", "genesis.json"};
    char path[DEV_PATH_CAP];
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        if (!join(path, sizeof path, home, settings[i]) || access(path, F_OK) == 0) return true;
    return false;
}

static bool is_set(const char *variable)
{
    const char *value = getenv(variable);
    return value && *value;
}

bool dev_default_home(char *out, size_t cap)
{
    char dir[DEV_PATH_CAP];
    if (!join(out, cap, user_directory(), ".dsdn") || has_joined(out) || is_set("DSDN_COORDINATOR_URL") || is_set("DSDN_DA")) return false;
    return dev_directory(dir) && dev_is_running(dir) && join(out, cap, dir, "user");
}
