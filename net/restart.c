#include "net/restart.h"

#include <limits.h>
#include <linux/close_range.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { ARGUMENTS_MAX = 1024 };

void restart_process(void)
{
    char *arguments[ARGUMENTS_MAX + 1] = {NULL}, path[PATH_MAX] = "";
    size_t cnt = 0;
    FILE *command_line = fopen("/proc/self/cmdline", "re");
    if (!command_line) return;
    while (cnt < ARGUMENTS_MAX && getdelim(&arguments[cnt], &(size_t){0}, 0, command_line) > 0) cnt++;
    (void)fclose(command_line);
    free(arguments[cnt]);
    arguments[cnt] = NULL;
    if (cnt && cnt < ARGUMENTS_MAX) {
        (void)syscall(SYS_close_range, STDERR_FILENO + 1, UINT_MAX, CLOSE_RANGE_CLOEXEC);
        /* The path keeps the name of the process, but is gone once the package has been upgraded. */
        if (readlink("/proc/self/exe", path, sizeof path - 1) > 0) (void)execv(path, arguments);
        (void)execv("/proc/self/exe", arguments);
    }
    while (cnt) free(arguments[--cnt]);
}
