#include "products/compute/node/gpu_memory.h"

#include "products/compute/runtimes/matrix/matrix.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PATIENCE_SECONDS = 10 };

int gpu_memory_main(struct dsdn_error *error)
{
    uint64_t bytes = 0;
    alarm(PATIENCE_SECONDS);
    int rc = dsdn_opencl_memory(&bytes, error);
    if (!rc) printf("%llu\n", (unsigned long long)(bytes >> 20));
    return rc;
}

/* Returns 0 or an errno. */
static int run_child(int output)
{
    static char name[] = "dsdn-node", command[] = "compute", argument[] = GPU_MEMORY_ARGUMENT;
    posix_spawn_file_actions_t actions;
    pid_t child = 0;
    int code = posix_spawn_file_actions_init(&actions);
    if (code) return code;
    code = posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    if (!code)
        code = posix_spawn(&child, "/proc/self/exe", &actions, NULL,
                           (char *[]){name, command, argument, NULL}, (char *[]){NULL});
    posix_spawn_file_actions_destroy(&actions);
    while (!code && waitpid(child, NULL, 0) < 0 && errno == EINTR) continue;
    return code;
}

int gpu_memory_ask(uint32_t *memory_mb, struct dsdn_error *error)
{
    char line[16] = "";
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) return dsdn_fail_errno(error, errno, "creating a pipe");
    int code = run_child(ends[1]);
    *memory_mb = read(ends[0], line, sizeof line - 1) > 0 ? (uint32_t)strtoul(line, NULL, 10) : 0;
    close(ends[0]);
    close(ends[1]);
    if (code) return dsdn_fail_errno(error, code, "asking OpenCL for the GPU's memory");
    if (*memory_mb) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "neither nvidia-smi nor OpenCL gives the GPU's memory, so the GPU will not count");
}
