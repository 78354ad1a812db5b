/* note_syncs.c: what LD_PRELOAD puts before a program whose power a test cuts.  Each fsync of a journal takes
 * two milliseconds, and then writes the length that it has made durable to $SYNCED/INODE.  After killing the
 * program, the test cuts the file to that. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int fd)
{
    char link[64], path[4096];
    struct stat file;
    const char *folder = getenv("SYNCED");
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t len = readlink(link, path, sizeof path - 1);
    path[len < 0 ? 0 : len] = 0;
    if (!folder || !strstr(path, ".journal") || fstat(fd, &file) != 0) return (int)syscall(SYS_fsync, fd);

    usleep(2000);
    snprintf(path, sizeof path, "%s/%llu", folder, (unsigned long long)file.st_ino);
    const int note = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    const int written = dprintf(note, "%20lld\n", (long long)file.st_size);
    close(note);
    return written < 0 ? -1 : 0;
}
