/* A handler and a batch program for test_deploy.sh. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void copy(FILE *from)
{
    for (int c; from && (c = getc(from)) != EOF;) (void)putchar(c);
}

int main(int argc, char **argv)
{
    const char *path = getenv("PATH_INFO");
    (void)fprintf(stderr, "started with %d arguments\n", argc - 1);
    if (argc > 1 && strcmp(argv[1], "spin") == 0) path = "/spin";
    if (!path) {
        copy(stdin);
        copy(fopen("/in/a/b", "r"));
        return argc > 1 ? (int)strtol(argv[1], NULL, 10) : 0;
    }
    for (volatile int spin = strcmp(path, "/spin") == 0; spin;) continue;
    while (strcmp(path, "/flood") == 0) (void)printf("%4096s", "");
    if (strcmp(path, "/away") == 0) (void)puts("Location: //elsewhere.invalid/");
    (void)printf("Content-Type: text/x-test\nX-Accel-Redirect: /\n\n%s %s %s ", getenv("REQUEST_METHOD"), path, getenv("QUERY_STRING"));
    copy(stdin);
    return 0;
}
