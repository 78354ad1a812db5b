/* usage: probe COMMAND [ARGUMENT...]
 * Shows what the WASI adapter does at its limits. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static char buffer[65536];

static int failed(const char *what)
{
    printf("%s: %s\n", what, strerror(errno));
    return 1;
}

static void print_time(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    printf("%lld.%06ld ", (long long)now.tv_sec, now.tv_nsec / 1000);
}

static int show_world(void)
{
    unsigned char random[72];
    print_time();
    print_time();
    sleep(3600);
    print_time();
    if (getentropy(random, 5) != 0 || getentropy(random + 5, sizeof random - 5) != 0) return failed("getentropy");
    for (size_t i = 0; i < sizeof random; i++) printf("%02x", random[i]);
    puts("");
    return 0;
}

/* Fills a file twice, to show that removing it frees all its space. */
static int fill(const char *path)
{
    memset(buffer, 'x', sizeof buffer);
    for (int round = 0; round < 2; round++) {
        long kib = 0;
        unlink(path);
        int fd = open(path, O_WRONLY | O_CREAT, 0666);
        if (fd < 0) return failed("open");
        while (write(fd, buffer, sizeof buffer) == sizeof buffer) kib += sizeof buffer / 1024;
        while (write(fd, buffer, 1024) == 1024) kib++;
        printf("%ld KiB: %s\n", kib, strerror(errno));
        close(fd);
    }
    return 0;
}

/* Creates files, and removes every second one while listing them. */
static int churn(const char *folder, long cnt)
{
    long seen = 0;
    if (chdir(folder) != 0) return failed("chdir");
    for (long i = 0; i < cnt; i++) {
        snprintf(buffer, sizeof buffer, "%ld", 100000 + i * 7919 % cnt);
        if (close(open(buffer, O_WRONLY | O_CREAT | O_EXCL, 0666)) != 0) return failed("create");
    }
    DIR *directory = opendir(".");
    for (struct dirent *e; directory && (e = readdir(directory));)
        if (e->d_type == DT_REG && seen++ % 2 && unlink(e->d_name) != 0) return failed("unlink");
    printf("%ld\n", seen);
    return 0;
}

static int append(const char *path, const char *text)
{
    FILE *file = fopen(path, "a+");
    if (!file || fputs(text, file) < 0 || fseek(file, 0, SEEK_SET) != 0) return failed("append");
    printf("%.*s\n", (int)fread(buffer, 1, sizeof buffer, file), buffer);
    return fclose(file) != 0;
}

static int nest(long depth)
{
    strcpy(buffer, "/data");
    for (char *end = buffer + strlen(buffer); depth > 0; depth--, end += 2) {
        memcpy(end, "/d", 3);
        if (mkdir(buffer, 0777) != 0) return failed("mkdir");
    }
    return 0;
}

static int complain(void)
{
    fputs("one ", stderr);
    fputs("line\n\nx", stderr);
    for (int i = 0; i < 600; i++) fputs("\303\251", stderr);
    fputs("\nno \033[1mend", stderr);
    return 0;
}

__attribute__((noinline)) static int crash_here(void)
{
    __builtin_trap();
}

int main(int argc, char **argv)
{
    const char *command = argc > 1 ? argv[1] : "", *first = argc > 2 ? argv[2] : "", *second = argc > 3 ? argv[3] : "";
    if (strcmp(command, "world") == 0) return show_world();
    if (strcmp(command, "fill") == 0) return fill(first);
    if (strcmp(command, "churn") == 0) return churn(first, strtol(second, NULL, 10));
    if (strcmp(command, "append") == 0) return append(first, second);
    if (strcmp(command, "remove") == 0) return remove(first) != 0 ? failed("remove") : 0;
    if (strcmp(command, "symlink") == 0) return symlink(first, second) != 0 ? failed("symlink") : 0;
    if (strcmp(command, "nest") == 0) return nest(strtol(first, NULL, 10));
    if (strcmp(command, "complain") == 0) return complain();
    if (strcmp(command, "crash") == 0) return append(first, "lost") || crash_here();
    if (strcmp(command, "address") == 0) return read(0, (void *)strtoul(first, NULL, 16), 16) < 0; /* NOLINT(performance-no-int-to-ptr) */
    if (strcmp(command, "flood") != 0) return 2;
    for (long left = strtol(first, NULL, 10); left > 0; left--) fwrite(buffer, 1, 1024, stdout); /* ignores errors, as many programs do */
    return 0;
}
