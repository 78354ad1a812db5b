/* usage: files DIRECTORY SEED COUNT [links]
 * Makes random file operations and prints their outcomes, so that a run under the adapter can be compared with one under Linux. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { OPEN_MAX = 4, PATH_LEN = 1024 };

static uint64_t state;
static int fds[OPEN_MAX] = {-1, -1, -1, -1};
static uint8_t buffer[5000];

static uint32_t below(uint32_t limit)
{
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(state >> 33) % limit;
}

/* These names sort differently as components than as parts of a path. */
static void choose_path(const char *top, char path[PATH_LEN])
{
    static const char *const names[] = {"a", "a.b", "a-", "b", "\303\251"};
    int len = snprintf(path, PATH_LEN, "%s", top);
    for (uint32_t depth = 1 + below(5) / 2; depth; depth--) len += snprintf(path + len, (size_t)(PATH_LEN - len), "/%s", names[below(5)]);
}

static void report(const char *operation, long long result)
{
    static const struct {
        int number;
        const char *name;
    } errors[] = {{ENOENT, "ENOENT"}, {EEXIST, "EEXIST"}, {ENOTDIR, "ENOTDIR"}, {EISDIR, "EISDIR"}, {ENOTEMPTY, "ENOTEMPTY"},
                  {EINVAL, "EINVAL"}, {EBADF, "EBADF"},   {EPERM, "EPERM"},     {ELOOP, "ELOOP"}};
    const char *name = result < 0 ? strerror(errno) : "";
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++)
        if (result < 0 && errno == errors[i].number) name = errors[i].name;
    printf("%s %lld %s\n", operation, result, name);
}

static long long checksum(ssize_t len)
{
    uint32_t sum = (uint32_t)len;
    for (ssize_t i = 0; i < len; i++) sum = sum * 31 + buffer[i];
    return len < 0 ? -1 : (long long)sum;
}

/* The order of a listing is unspecified, so this adds up the names. */
static long long list(const char *path)
{
    DIR *directory = opendir(path);
    long long sum = 0;
    if (!directory) return -1;
    for (struct dirent *e; (e = readdir(directory));)
        for (const char *c = e->d_name; *c; c++) sum += (uint8_t)*c * (e->d_type == DT_DIR ? 1000 : 1);
    closedir(directory);
    return sum;
}

static void use_descriptor(int fd)
{
    size_t len = 1 + below(sizeof buffer);
    off_t offset = below(2) ? below(20000) : 1024 * below(8);
    for (size_t i = 0; i < len; i++) buffer[i] = (uint8_t)(offset + 7 * (off_t)i + 1);
    switch (below(6)) {
    case 0: report("read", checksum(read(fd, buffer, len))); break;
    case 1: report("pread", checksum(pread(fd, buffer, len, offset))); break;
    case 2: report("seek", lseek(fd, offset, SEEK_SET)); break;
    case 3: report("truncate", ftruncate(fd, offset)); break;
    default: report("write", write(fd, buffer, len));
    }
}

static void use_path(const char *top, int *fd, int links)
{
    static const int flags[] = {O_CREAT, O_CREAT | O_APPEND, O_CREAT | O_TRUNC, O_CREAT | O_EXCL, 0};
    char path[PATH_LEN], other[PATH_LEN];
    struct stat st;
    choose_path(top, path);
    choose_path(top, other);
    printf("%s %s: ", path + strlen(top), other + strlen(top));
    switch (below(links ? 12 : 10)) {
    case 0:
    case 1: report("mkdir", mkdir(path, 0777)); break;
    case 2: report("rmdir", rmdir(path)); break;
    case 3: report("unlink", unlink(path)); break;
    case 4: printf("rename %d\n", rename(path, other)); break; /* when several errors apply, systems differ */
    case 5: report("stat", stat(path, &st) ? -1 : S_ISDIR(st.st_mode) ? 0 : 100 * st.st_size + (off_t)st.st_nlink); break;
    case 6: report("list", list(path)); break;
    case 10: printf("link %d\n", link(path, other)); break;
    case 11: report("symlink", symlink(strrchr(other, '/') + 1, path)); break;
    default:
        if (*fd >= 0) close(*fd);
        *fd = open(path, O_RDWR | flags[below(5)], 0666);
        report("open", *fd < 0 ? -1 : 0);
    }
}

int main(int argc, char **argv)
{
    if (argc < 4) return 1;
    state = strtoull(argv[2], NULL, 10);
    for (long left = strtol(argv[3], NULL, 10); left > 0; left--) {
        int *fd = &fds[below(OPEN_MAX)];
        if (*fd >= 0 && below(4))
            use_descriptor(*fd);
        else
            use_path(argv[1], fd, argc > 4);
    }
    return 0;
}
