/* refusing FEATURE[,FEATURE...] COMMAND...: runs a command as if no file system had these features. */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static const struct refusal {
    const char *feature;
    unsigned call, error;
    unsigned argument, flags; /* only if that argument has one of these flags; 0: always */
} refusals[] = {
    {"times", SYS_utimensat, EPERM, 0, 0},
    {"modes", SYS_fchmod, EACCES, 0, 0},
    {"owners", SYS_fchown, EPERM, 0, 0},
    {"xattrs", SYS_fsetxattr, ENOTSUP, 0, 0},
    {"symlinks", SYS_symlinkat, EPERM, 0, 0},
    {"hardlinks", SYS_linkat, EPERM, 0, 0},
    {"fallocate", SYS_fallocate, ENOTSUP, 0, 0},
    {"tmpfile", SYS_openat, ENOTSUP, 2, O_TMPFILE & ~O_DIRECTORY},
    {"noreplace", SYS_renameat2, ENOTSUP, 4, RENAME_NOREPLACE},
};

static int refuse(const struct refusal *r)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, r->call, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (unsigned)offsetof(struct seccomp_data, args) + 8 * r->argument),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, r->flags, 0, r->flags != 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | r->error),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog filter = {sizeof steps / sizeof *steps, steps};
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter);
}

int main(int argc, char **argv)
{
    int failed = argc < 3 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals && !failed; i++)
        if (strstr(argv[1], refusals[i].feature)) failed = refuse(&refusals[i]);
    if (!failed) execvp(argv[2], argv + 2);
    perror("refusing");
    return 127;
}
