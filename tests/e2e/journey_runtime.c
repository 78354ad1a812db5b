/* The only program in the base of the journeys (journey.sh).  It takes the place of an interpreter, and
 * shows the text of its script instead of running it.
 *
 *     node SCRIPT FILE...   prints the script, $COLOR, standard input and the files
 *     node SCRIPT           with $PORT: answers "SCRIPT:NOTE" over HTTP; GET /set/NOTE writes /data/note
 *     node --call HOST:PORT prints what the outbound proxy answers to CONNECT
 *
 * GET /health has the status $HEALTH, or 200.  GET /log/TEXT writes the text and 600 KB more to the log.
 * Before it listens, it fills $FILL_MB MiB of memory, and waits for $WAIT_S seconds. */
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TEXT_CAP = 4096 };

static void require(int holds, const char *what)
{
    if (holds) return;
    perror(what);
    exit(3);
}

static void copy(int from, int to)
{
    char bytes[TEXT_CAP];
    for (ssize_t len; (len = read(from, bytes, sizeof bytes)) > 0;)
        if (write(to, bytes, (size_t)len) != len) return;
}

static void copy_file(const char *path, int to)
{
    int fd = open(path, O_RDONLY);
    require(fd >= 0, path);
    copy(fd, to);
    close(fd);
}

static size_t setting(const char *name)
{
    const char *text = getenv(name);
    return text ? strtoul(text, NULL, 10) : 0;
}

static void respond(int client, const char *script)
{
    char request[TEXT_CAP] = "", note[64];
    for (size_t len = 0; !strstr(request, "\r\n\r\n");) {
        ssize_t more = read(client, request + len, sizeof request - 1 - len);
        if (more <= 0) return;
        len += (size_t)more;
    }
    if (sscanf(request, "GET /set/%63s", note) == 1) {
        int fd = creat("/data/note", 0600);
        require(fd >= 0 && dprintf(fd, "%s", note) > 0 && close(fd) == 0, "/data/note");
    }
    if (sscanf(request, "GET /log/%63s", note) == 1)
        for (int line = 0; line < 600; line++) (void)dprintf(STDOUT_FILENO, "%-999s\n", line ? "" : note);
    const size_t status = strstr(request, "GET /health ") && setting("HEALTH") ? setting("HEALTH") : 200;
    (void)dprintf(client, "HTTP/1.1 %zu OK\r\nConnection: close\r\n\r\n", status);
    copy_file(script, client);
    (void)dprintf(client, ":");
    if (access("/data/note", F_OK) == 0) copy_file("/data/note", client);
}

static void serve(const char *port, const char *script)
{
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons((uint16_t)strtol(port, NULL, 10))};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    require(listener >= 0 && bind(listener, (struct sockaddr *)&any, sizeof any) == 0, "bind");
    require(listen(listener, 16) == 0, "listen");
    (void)signal(SIGPIPE, SIG_IGN);
    for (;;) {
        int client = accept(listener, NULL, NULL);
        require(client >= 0, "accept");
        respond(client, script);
        close(client);
    }
}

static int call(const char *target)
{
    const char *proxy = getenv("HTTP_PROXY"), *port = proxy ? strrchr(proxy, ':') : NULL;
    require(port != NULL, "HTTP_PROXY");
    struct sockaddr_in local = {.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)strtol(port + 1, NULL, 10)),
                                .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    require(fd >= 0 && connect(fd, (struct sockaddr *)&local, sizeof local) == 0, "connect");
    (void)dprintf(fd, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n\r\n", target, target);
    copy(fd, STDOUT_FILENO);
    return close(fd);
}

static void prepare(void)
{
    const size_t len = setting("FILL_MB") << 20;
    static volatile char *bytes; /* kept, because the watchdog can miss a short peak */
    bytes = malloc(len + 1);
    require(bytes != NULL, "malloc");
    for (size_t at = 0; at < len; at += TEXT_CAP) bytes[at] = 1;
    sleep((unsigned)setting("WAIT_S"));
}

int main(int argc, char **argv)
{
    const char *port = getenv("PORT"), *color = getenv("COLOR");
    if (argc < 2) return 2;
    if (argc == 3 && strcmp(argv[1], "--call") == 0) return call(argv[2]);
    (void)fprintf(stderr, "started %s\n", argv[1]);
    prepare();
    if (port && argc == 2) serve(port, argv[1]);
    copy_file(argv[1], STDOUT_FILENO);
    if (color) (void)dprintf(STDOUT_FILENO, "%s\n", color);
    copy(STDIN_FILENO, STDOUT_FILENO);
    for (int i = 2; i < argc; i++) copy_file(argv[i], STDOUT_FILENO);
    return 0;
}
