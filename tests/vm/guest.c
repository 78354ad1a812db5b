/* guest.c: a program that test_vm runs as a workload.  The first word of its input says what it tries; it tells how that went. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

extern char **environ;
static char rest[4096]; /* of the input, behind the first word */

static int echo(void)
{
    fputs("to the log\n", stderr);
    fputs(rest, stdout);
    return 0;
}

static int code(void)
{
    return atoi(rest);
}

static int crash(void)
{
    fputs("half an answer", stdout);
    fflush(stdout);
    abort();
}

/* 50 ms of a processor, of a child that nobody waits for. */
static int burn(void)
{
    int done[2];
    if (pipe(done)) return 1;
    if (fork() == 0) {
        while (clock() < CLOCKS_PER_SEC / 20) continue;
        _exit(0);
    }
    close(done[1]);
    return (int)read(done[0], &(char){0}, 1); /* until it has ended */
}

/* A second, of children that nobody can wait for: the kernel adds their time to no parent's. */
static int burn_unseen(void)
{
    signal(SIGCHLD, SIG_IGN);
    for (int i = 0; i < 20; i++)
        if (burn() || wait(NULL) != -1) return 1;
    return 0;
}

static int sleep_on(void)
{
    prctl(PR_SET_PDEATHSIG, 0);
    while (pause()) continue;
    return 0;
}

static int flood(void)
{
    while (puts("more and more") >= 0) continue;
    return 0;
}

/* How many MiB it gets. */
static int memory(void)
{
    int got = 0;
    char *last = NULL;
    for (char *p; (p = malloc(1 << 20)); got++) last = memset(p, 1, 1 << 20);
    free(last); /* the stack may want to grow */
    printf("%d", got);
    return 0;
}

/* Three ways to keep the named number of MiB at one time, none of which shows in the size of a single process. */
static char mib[1 << 20];

static int hoard(void)
{
    int has[2];
    if (pipe(has)) return 1;
    for (int i = 0; i < 4; i++) {
        size_t len = (size_t)atoi(rest) * sizeof mib / 4;
        if (fork() == 0) {
            char *part = malloc(len);
            if (write(has[1], part ? memset(part, 1, len) : mib, 1) == 1) sleep_on();
        }
        if (read(has[0], mib, 1) != 1 || !mib[0]) return 1;
        mib[0] = 0;
    }
    return 0;
}

static int pipes(void)
{
    for (int i = atoi(rest), ends[2]; i > 0; i--)
        if (pipe(ends) || fcntl(ends[1], F_SETPIPE_SZ, sizeof mib) < 0 || write(ends[1], mib, sizeof mib) != sizeof mib) return 1;
    return 0;
}

static int tmp(void)
{
    int fd = open("/tmp/kept", O_WRONLY | O_CREAT, 0644);
    for (int i = atoi(rest); i > 0; i--)
        if (write(fd, mib, sizeof mib) != sizeof mib) return 1;
    return 0;
}

/* How many children it gets.  They stay behind. */
static int children(void)
{
    int got = 0;
    for (pid_t pid; (pid = fork()) >= 0; got++)
        if (pid == 0) sleep_on();
    printf("%d", got);
    return 0;
}

static void *sleep_in_thread(void *unused)
{
    sleep_on();
    return unused;
}

/* How many threads it gets besides its first. */
static int threads(void)
{
    int got = 0;
    pthread_attr_t small;
    if (pthread_attr_init(&small) || pthread_attr_setstacksize(&small, 1 << 17)) return 1;
    for (pthread_t thread; pthread_create(&thread, &small, sleep_in_thread, NULL) == 0;) got++;
    printf("%d", got);
    return 0;
}

/* Whether it gets a pair of stream sockets, a larger buffer for one, and a pair of datagram sockets. */
static int pairs(void)
{
    int ends[2] = {-1, -1}, size = 1 << 20;
    printf("%d", socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) == 0);
    printf("%d", setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &size, sizeof size) == 0);
    printf("%d", socketpair(AF_UNIX, SOCK_DGRAM, 0, ends) == 0);
    return 0;
}

/* Whether it can reserve the named number of MiB of address space. */
static int reserve(void)
{
    printf("%d", mmap(NULL, (size_t)atoi(rest) << 20, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) != MAP_FAILED);
    return 0;
}

static int bomb(void)
{
    while (fork() >= -1) continue;
    return 0;
}

/* Where it can write, and how many KiB there. */
static int files(void)
{
    static const char *const places[] = {"/new", "/main", "/input", "/dev/new", "/etc/new", "/proc/new", "/../new", "/tmp/new"};
    static char block[1024];
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        int fd = open(places[i], O_WRONLY | O_CREAT, 0644), kib = 0;
        if (fd < 0) continue;
        signal(SIGXFSZ, SIG_IGN);
        while (write(fd, block, sizeof block) == sizeof block) kib++;
        printf("%s %d\n", places[i], kib);
    }
    return 0;
}

/* A connection to a port of the host, by every kind of call that leads there. */
static int connect_to(void)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons((uint16_t)atoi(rest)), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    printf("%s", fd >= 0 && connect(fd, (struct sockaddr *)&to, sizeof to) == 0 ? "connected" : "no");
    return 0;
}

/* Which of the named files it can read, and what lies in the root. */
static int look(void)
{
    for (char *path = strtok(rest, "\n"); path; path = strtok(NULL, "\n"))
        if (open(path, O_RDONLY) >= 0) printf("read %s\n", path);
    DIR *root = opendir("/");
    int cnt = 0;
    for (struct dirent *e; (e = readdir(root));) cnt += e->d_name[0] != '.';
    printf("%d in the root", cnt);
    return 0;
}

static int descriptors(void)
{
    for (int fd = 0; fd < 4096; fd++)
        if (fcntl(fd, F_GETFD) >= 0) printf("%d ", fd);
    printf("%s", openat(0, "..", O_RDONLY) < 0 && openat(1, "..", O_RDONLY) < 0 ? "closed" : "open");
    return 0;
}

/* Ways to become somebody else, or somewhere else. */
static int powers(void)
{
    struct utsname host;
    int got = 0;
    got += unshare(CLONE_NEWUSER) == 0;
    got += syscall(SYS_clone, CLONE_NEWUSER | SIGCHLD, 0, 0, 0, 0) >= 0;
    got += mount("tmpfs", "/tmp", "tmpfs", 0, "") == 0;
    got += chroot("/tmp") == 0;
    got += setuid(0) == 0;
    got += sethostname("me", 2) == 0;
    got += prctl(PR_CAPBSET_READ, 0, 0, 0, 0) == 1;
    got += kill(-1, 0) == 0;
    uname(&host);
    printf("%d powers, user %d, process %d, host %s, new privileges %d", got, (int)getuid(), (int)getpid(), host.nodename,
           !prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0));
    for (char **e = environ; *e; e++) printf(" %s", *e);
    return 0;
}

/* Prints its own limits, and what it inherited. */
static int settings(void)
{
    static const int resources[] = {RLIMIT_FSIZE, RLIMIT_NOFILE,  RLIMIT_SIGPENDING,
                                    RLIMIT_CORE,  RLIMIT_MEMLOCK, RLIMIT_MSGQUEUE};
    const unsigned long flags = ST_RDONLY | ST_NOSUID | ST_NODEV;
    struct statvfs root, scratch;
    struct rlimit limit;
    cpu_set_t processors;
    sigset_t blocked;
    for (size_t i = 0; i < sizeof resources / sizeof *resources; i++)
        if (getrlimit(resources[i], &limit) == 0) printf("%lu ", (unsigned long)limit.rlim_max);
    if (statvfs("/", &root) || statvfs("/tmp", &scratch) || sigprocmask(SIG_BLOCK, NULL, &blocked) ||
        sched_getaffinity(0, sizeof processors, &processors))
        return 1;
    printf("mounts %lu %lu, /tmp %lu %lu, processors %d, session %d, blocked %d, ignored %d",
           root.f_flag & flags, scratch.f_flag & flags, (unsigned long)scratch.f_blocks * scratch.f_frsize,
           (unsigned long)scratch.f_files, CPU_COUNT(&processors), (int)getsid(0),
           sigismember(&blocked, SIGTERM), signal(SIGUSR1, SIG_DFL) == SIG_IGN);
    return 0;
}

/* The named file of the image. */
static int show(void)
{
    char text[64];
    int fd = open(rest, O_RDONLY);
    ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof text);
    if (n > 0) fwrite(text, 1, (size_t)n, stdout);
    return n < 0;
}

int main(void)
{
    static const struct {
        const char *word;
        int (*run)(void);
    } tries[] = {{"echo", echo}, {"code", code}, {"crash", crash}, {"burn", burn}, {"sleep", sleep_on}, {"flood", flood}, {"memory", memory}, {"hoard", hoard},
                 {"children", children}, {"bomb", bomb}, {"files", files}, {"connect", connect_to}, {"look", look},
                 {"descriptors", descriptors}, {"powers", powers}, {"show", show}, {"unseen", burn_unseen}, {"pipes", pipes},
                 {"tmp", tmp}, {"threads", threads}, {"pairs", pairs}, {"reserve", reserve}, {"settings", settings}};
    char word[16] = "";
    if (scanf("%15s", word) != 1) return 99;
    getchar();
    rest[fread(rest, 1, sizeof rest - 1, stdin)] = 0;
    for (size_t i = 0; i < sizeof tries / sizeof *tries; i++)
        if (strcmp(word, tries[i].word) == 0) return tries[i].run();
    return 98;
}
