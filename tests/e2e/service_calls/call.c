/* call HOST PORT: prints what the host sends.  It is built with each C library. */
#include <netdb.h>
#include <stdio.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    const struct addrinfo hints = {
        .ai_family = AF_INET, .ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG};
    struct addrinfo *found;
    char text[256];
    if (argc != 3 || getaddrinfo(argv[1], argv[2], &hints, &found) != 0) return 2;
    int fd = socket(found->ai_family, SOCK_STREAM, 0);
    ssize_t len = connect(fd, found->ai_addr, found->ai_addrlen) == 0 ? read(fd, text, sizeof text) : -1;
    if (len < 0) perror("call");
    return len < 0 || write(STDOUT_FILENO, text, (size_t)len) != len;
}
