/* The command of the tests' images.  Its arguments are a list of actions, each with one operand.  Whatever
 * takes resources stops at its operand, so that a broken limit cannot hurt the machine. */
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { MIB = 1 << 20, LIFE_S = 300 };

static const char *operand, *source = "", *scrambled = "/data";
static int number, file = STDOUT_FILENO;
static char bytes[MIB];
static volatile char *mapped;

static long copy(int from, int to)
{
    ssize_t n = -1;
    while (from >= 0 && (n = read(from, bytes, sizeof bytes)) > 0)
        if (write(to, bytes, (size_t)n) != n) return -1;
    return n;
}

static long fill(void)
{
    for (int i = 0; i < number; i++)
        if (write(file, bytes, MIB) < 0) return -1;
    return 0;
}

static long allocate(int sharing)
{
    return (long)mmap(NULL, (size_t)number * MIB, PROT_WRITE, sharing | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
}

static long fork_sleepers(void)
{
    for (int i = 0; i < number; i++) {
        pid_t pid = fork();
        if (pid < 0) return -1;
        if (!pid) _exit((int)sleep(LIFE_S));
    }
    return 0;
}

static long spin(void)
{
    while (clock() / CLOCKS_PER_SEC < number) continue;
    return 0;
}

/* Port 0 stands for $PORT.  Without IPv6 it listens on IPv4. */
static long listen_on(int family)
{
    const char *variable = getenv("PORT");
    int port = number || !variable ? number : (int)strtol(variable, NULL, 10);
    if ((file = socket(family, SOCK_STREAM, 0)) < 0) file = socket(family = AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in6 any = {.sin6_family = (sa_family_t)family, .sin6_port = htons((uint16_t)port)};
    (void)setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    return bind(file, (struct sockaddr *)&any, sizeof any) != 0 ? -1 : listen(file, 16);
}

static long echo(void)
{
    for (int i = 0; i < number; i++) {
        int fd = accept(file, NULL, NULL);
        if (fd < 0 || copy(fd, fd) < 0) return -1;
        close(fd);
    }
    return 0;
}

/* Answers every HTTP request with the operand as its status, until it finds /tmp/hang and says so. */
static long serve_http(void)
{
    for (int fd; (fd = accept(file, NULL, NULL)) >= 0; close(fd)) {
        if (remove("/tmp/hang") == 0 && dprintf(STDOUT_FILENO, "hanging;\n") > 0) pause();
        if (read(fd, bytes, sizeof bytes) > 0) dprintf(fd, "HTTP/1.0 %d Status\r\n\r\n", number);
    }
    return -1;
}

/* With a host, it asks for a tunnel. */
static long call_proxy(const char *variable, const char *host)
{
    const char *url = getenv(variable);
    if (!url) return -1;
    struct sockaddr_in to = {
        AF_INET, htons((uint16_t)strtol(strrchr(url, ':') + 1, NULL, 10)), {htonl(INADDR_LOOPBACK)}, {0}};
    file = socket(AF_INET, SOCK_STREAM, 0);
    if (file < 0 || connect(file, (struct sockaddr *)&to, sizeof to) != 0) return -1;
    return host && dprintf(file, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n\r\n", host, host) < 0
               ? -1
               : copy(file, STDOUT_FILENO);
}

/* Asks the guest's resolver for the address of a name. */
static long resolve(const char *name, struct in_addr *address)
{
    uint8_t message[512] = {0, 7, 1, 0, 0, 1}, *end = message + 12;
    struct sockaddr_in to = {AF_INET, htons(53), {inet_addr("127.0.0.11")}, {0}};
    for (size_t len; *name; name += len + (name[len] == '.')) {
        *end = (uint8_t)(len = strcspn(name, "."));
        end = mempcpy(end + 1, name, len);
    }
    end = mempcpy(end, "\0\0\1\0\1", 5);
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    if (sendto(fd, message, (size_t)(end - message), 0, (struct sockaddr *)&to, sizeof to) < 0) return -1;
    ssize_t len = read(fd, message, sizeof message);
    close(fd);
    if (len < 12 || message[7] != 1) return errno = ENOENT, -1;
    memcpy(address, message + len - 4, 4);
    return 0;
}

static struct sockaddr_in6 called; /* or a sockaddr_in */

static long call_again(int flags)
{
    struct pollfd ready = {file = socket(called.sin6_family, SOCK_STREAM | flags, 0), POLLOUT, 0};
    if (connect(file, (struct sockaddr *)&called, sizeof called) != 0 && (!flags || errno != EINPROGRESS))
        return -1;
    if (poll(&ready, 1, -1) != 1 || fcntl(file, F_SETFL, 0) != 0) return -1;
    return copy(file, STDOUT_FILENO);
}

/* The operand is HOST:PORT, with a name or an IPv4 address. */
static long call(int flags)
{
    char *host = strndupa(operand, strcspn(operand, ":"));
    struct sockaddr_in to = {AF_INET, htons((uint16_t)strtol(operand + strlen(host) + 1, NULL, 10)), {0}, {0}};
    if (!inet_aton(host, &to.sin_addr) && resolve(host, &to.sin_addr) != 0) return -1;
    memcpy(&called, &to, sizeof to);
    return call_again(flags);
}

static long resolve_many(void)
{
    for (int i = 0; i < number; i++) {
        (void)snprintf(bytes, sizeof bytes, "%d.test", i);
        if (resolve(bytes, &(struct in_addr){0}) != 0) return -1;
    }
    return 0;
}

/* Reading first means that the later writes cause no fault, and so set no time. */
static long map(void)
{
    mapped = mmap(NULL, (size_t)number * MIB, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) return -1;
    for (int i = 0; i < number * MIB; i += 4096) (void)mapped[i];
    return close(file);
}

/* At any moment, the counter at the start equals that at the operand, or is ahead by one. */
static long count(void)
{
    for (uint64_t i = 1;; i++) {
        *(volatile uint64_t *)mapped = i;
        *(volatile uint64_t *)(mapped + number) = i;
        if (i % 1000 == 0) usleep(1);
    }
    return 0;
}

static long print_window(void)
{
    struct winsize size;
    int fd = open("/dev/tty", O_RDWR);
    return fd < 0 || ioctl(fd, TIOCGWINSZ, &size) != 0
               ? -1
               : dprintf(STDOUT_FILENO, "%ux%u;", size.ws_row, size.ws_col);
}

static long print_processors(void)
{
    cpu_set_t set;
    memset(&set, 0xff, sizeof set); /* asking for all must succeed, and change nothing */
    if (sched_setaffinity(0, sizeof set, &set) != 0 || sched_getaffinity(0, sizeof set, &set) != 0) return -1;
    return dprintf(STDOUT_FILENO, "%d of %ld;", CPU_COUNT(&set), sysconf(_SC_NPROCESSORS_ONLN));
}

static long print_variable(void)
{
    const char *value = getenv(operand);
    return dprintf(STDOUT_FILENO, "%s;", value ? value : "unset");
}

static long print_room(void)
{
    struct statvfs about;
    return statvfs(operand, &about) != 0
               ? -1
               : dprintf(STDOUT_FILENO, "%lu KiB;", (unsigned long)(about.f_bavail * about.f_frsize >> 10));
}

static long print_mode(void)
{
    struct stat st;
    return stat(operand, &st) != 0 ? -1 : dprintf(STDOUT_FILENO, "%o;", st.st_mode & ALLPERMS);
}

static long print_names(void)
{
    struct dirent **names;
    int cnt = scandir(operand, &names, NULL, alphasort);
    for (int i = 2; i < cnt; i++) dprintf(STDOUT_FILENO, "%s;", names[i]->d_name);
    return cnt;
}

/* It leaves the segment detached. */
static long fill_segment(void)
{
    void *at = shmat(shmget(IPC_PRIVATE, (size_t)number * MIB, 0600), NULL, 0);
    return (long)at == -1 ? -1 : shmdt(memset(at, 1, (size_t)number * MIB));
}

static long sum_of(int fd)
{
    unsigned long sum = 0;
    ssize_t len = pread(fd, bytes, MIB, 0);
    for (ssize_t i = 0; i < len; i += 61) sum = sum * 31 + (unsigned char)bytes[i];
    return len < 0 ? -1 : (long)(sum >> 1);
}

static long poke_at(int fd, long at)
{
    if (lseek(fd, 0, SEEK_END) <= at) return 0;
    char *page = mmap(NULL, MIB, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    return page == MAP_FAILED ? -1 : (page[at]++, munmap(page, MIB));
}

/* *fd stays open across later changes, including the removal of its file. */
static long change_randomly(int folder, int *fd, unsigned seed)
{
    static const char *const names[] = {"a", "b", "c", "d", "d/a", "d/b", "e", "e/a"};
    const char *name = names[rand_r(&seed) % 8], *other = names[rand_r(&seed) % 8];
    long at = rand_r(&seed) % 2 ? rand_r(&seed) % 600000 : rand_r(&seed) % 9 << 16;
    long len = 1 + rand_r(&seed) % 70000;
    struct stat st;
    switch (rand_r(&seed) % 16) {
    case 0:
    case 1:
    case 2:
        close(*fd);
        return -((*fd = openat(folder, name, O_RDWR | O_CREAT | O_NOFOLLOW, 0644)) < 0);
    case 3:
    case 4:
    case 5: return pwrite(*fd, memset(bytes, (int)seed, (size_t)len), (size_t)len, at);
    case 6: return ftruncate(*fd, at);
    case 7: return poke_at(*fd, at);
    case 8: return sum_of(*fd);
    case 9: return renameat(folder, name, folder, other);
    case 10: return linkat(folder, name, folder, other, 0);
    case 11: return unlinkat(folder, name, 0) == 0 ? 0 : unlinkat(folder, name, AT_REMOVEDIR);
    case 12: return len % 4 ? mkdirat(folder, len % 2 ? "d" : "e", 0755) : symlinkat("nowhere", folder, name);
    case 13: return len % 2 ? fchmod(*fd, 0600 | (mode_t)len % 64) : fallocate(*fd, 0, at, len);
    case 14: return fsync(*fd);
    default:
        if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) != 0) return -1;
        return S_ISDIR(st.st_mode) ? st.st_mode : st.st_mode + st.st_size * 8 + (long)st.st_nlink;
    }
}

/* Makes the same changes in /data and in /dev/shm, and says where the results differ. */
static long scramble(void)
{
    int data = open(scrambled, O_RDONLY), model = open("/dev/shm", O_RDONLY), fds[2] = {-1, -1};
    for (unsigned seed = (unsigned)number, i = 0; i < 40; i++) {
        unsigned step = (unsigned)rand_r(&seed);
        long expected = change_randomly(model, &fds[0], step), cause = errno;
        long found = change_randomly(data, &fds[1], step);
        if (found != expected || (found == -1 && errno != cause))
            dprintf(STDOUT_FILENO, "step %u gave %ld (%d), not %ld (%ld);", i, found, errno, expected, cause);
    }
    return 0;
}

static long act(const char *name)
{
#define ACTION(word, result)                                                                                 \
    if (strcmp(name, word) == 0) return (long)(result)
    ACTION("say", dprintf(STDOUT_FILENO, "%s;", operand));
    ACTION("log", dprintf(STDERR_FILENO, "%s;", operand));
    ACTION("env", print_variable());
    ACTION("cat", copy(open(operand, O_RDONLY), STDOUT_FILENO));
    ACTION("open", file = open(operand, O_RDWR | O_CREAT, 0640));
    ACTION("seek", lseek(file, number, SEEK_SET));
    ACTION("write", write(file, operand, strlen(operand)));
    ACTION("cut", ftruncate(file, number));
    ACTION("sync", fsync(file));
    ACTION("sync-data", fdatasync(file));
    ACTION("sync-disk", syncfs(file));
    ACTION("sync-map", msync((void *)mapped, MIB, MS_SYNC));
    ACTION("sync-folder", fsync(open(operand, O_RDONLY | O_DIRECTORY)));
    ACTION("open-syncing", file = open(operand, O_RDWR | O_CREAT | O_DSYNC, 0640));
    ACTION("room", print_room());
    ACTION("within", (scrambled = operand) != NULL);
    ACTION("scramble", scramble());
    ACTION("mkdir", mkdir(operand, 0750));
    ACTION("remove", remove(operand));
    ACTION("link", symlink("/tmp", operand));
    ACTION("from", (source = operand) != NULL);
    ACTION("rename", rename(source, operand));
    ACTION("hard-link", link(source, operand));
    ACTION("soft-link", symlink(source, operand));
    ACTION("private", chmod(operand, 0700));
    ACTION("mode", print_mode());
    ACTION("list", print_names());
    ACTION("sqlite", write(file, "SQLite format 3", 16));
    ACTION("segment", fill_segment());
    ACTION("fill", fill());
    ACTION("allocate", allocate(MAP_PRIVATE));
    ACTION("share", allocate(MAP_SHARED));
    ACTION("fork", fork_sleepers());
    ACTION("spin", spin());
    ACTION("sleep", usleep((unsigned)number * 1000));
    ACTION("read", read(STDIN_FILENO, bytes, (size_t)number));
    ACTION("raise", raise(number));
    ACTION("ignore", signal(number, SIG_IGN));
    ACTION("socket", socket(number, SOCK_DGRAM, 0));
    ACTION("limit", prlimit(number, RLIMIT_CORE, &(struct rlimit){0, 0}, NULL));
    ACTION("listen", listen_on(AF_INET));
    ACTION("listen6", listen_on(AF_INET6));
    ACTION("echo", echo());
    ACTION("http", serve_http());
    ACTION("proxy", call_proxy(operand, NULL));
    ACTION("tunnel", call_proxy("HTTPS_PROXY", operand));
    ACTION("call", call(0));
    ACTION("call-nonblocking", call(SOCK_NONBLOCK));
    ACTION("call-again", call_again(0));
    ACTION("call-peer",
           getpeername(file, (struct sockaddr *)&called, &(socklen_t){sizeof called}) ? -1 : call_again(0));
    ACTION("resolve", resolve_many());
    ACTION("map", map());
    ACTION("poke", mapped ? ++mapped[number] : -1);
    ACTION("count", mapped ? count() : -1);
    ACTION("processors", print_processors());
    ACTION("window", print_window());
    ACTION("watch", waitid(P_ALL, 0, &(siginfo_t){0}, WSTOPPED) || dprintf(STDOUT_FILENO, "stopped;"));
    _exit(strcmp(name, "exit") == 0 ? number : 99);
}

int main(int argc, char **argv)
{
    static char *words[64];
    alarm(LIFE_S);
    if (argc == 3 && strcmp(argv[1], "-c") == 0) { /* in place of a shell */
        char *line = argv[2];
        for (argv = words, argc = 1; line && argc < 64;) words[argc++] = strsep(&line, " ");
    }
    for (int i = 1; i + 1 < argc; i += 2) {
        operand = argv[i + 1];
        number = (int)strtol(operand, NULL, 10);
        if (act(argv[i]) == -1) dprintf(STDERR_FILENO, "%s;", strerrorname_np(errno));
    }
    return 0;
}
