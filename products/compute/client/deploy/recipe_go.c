/* recipe_go.c: finds the server of a Go module, and compiles it for Linux.  Other Go programs become
 * WebAssembly (compile.c). */
#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/deploy/project.h"
#include "client/tool.h"

#define BASE "go"
#define LISTENS                                                                                              \
    "\\bListenAndServe(TLS)?\\(|\\bnet\\.Listen\\(|\"github\\.com/(gin-gonic/gin|labstack/echo|gofiber/fiber|pocketbase/pocketbase)(/v[0-9]+)?\""
#define HANDLER "\"net/http/cgi\"|\"syscall/js\"|\"REQUEST_METHOD\""
#define MAIN    "^func main\\("

/* Of several programs, the one that listens itself is the server, or else one with such a name. */
static const struct source *find_main(struct project *p)
{
    static const char *const usual[] = {"cmd/server/main.go", "cmd/web/main.go", "cmd/api/main.go", NULL};
    const struct source *first = recipe_search(p, BASE, MAIN), *server = recipe_search(p, BASE, LISTENS);
    if (!first || !strchr(first->name, '/')) return first;
    if (recipe_grep(p, server, "^package main\\b", NULL)) return server;
    for (const char *const *name = usual; *name; name++)
        if (sources_find(&p->sources, *name)) return sources_find(&p->sources, *name);
    return first;
}

void recipe_of_go(struct project *p, const char *line, struct recipe *r)
{
    const struct source *program = find_main(p);
    *r = (struct recipe){.base = BASE, .kind = "Go"};
    r->serves = program && recipe_search(p, BASE, LISTENS) && !recipe_search(p, BASE, HANDLER);
    word_list_add(&r->environment, "PATH=" LOCAL_APP_FOLDER "/bin:/usr/local/bin:/usr/bin:/bin");
    if (line || program) (void)snprintf(r->line, sizeof r->line, "%s", line ? line : "bin/server");
    if (program && !line)
        (void)snprintf(r->package, sizeof r->package, "./%.*s",
                       (int)(layout_last_part(program->name) - program->name), program->name);
}

/* With these tags only a program that has C code of its own depends on this machine's C library. */
static int compile(const struct project *p, const char *output, const char *package, struct dsdn_error *error)
{
    const struct tool go = {.arguments =
                                (const char *[]){"go", "build", "-trimpath", "-buildvcs=false",
                                                 "-tags=netgo,osusergo", "-o", output, package, NULL},
                            .environment = (const char *[]){"GOOS=linux", "GOARCH=amd64", NULL},
                            .title = "go build",
                            .package = "Go (the package golang-go)"};
    return project_run_tool(p, &go, error);
}

/* The user's commands may name any program of the module. */
int recipe_compile_go(const struct project *p, const char *folder, struct dsdn_error *error)
{
    char server[AGENT_PATH_LEN];
    const bool has_commands =
        p->procfile.text || !*p->recipe.package || settings_text(&p->settings, SETTING_RELEASE) ||
        settings_text(&p->settings, SETTING_WORKERS) || settings_text(&p->settings, SETTING_SCHEDULE);
    int rc = client_path(folder, "server", server, error);
    if (!rc && has_commands) rc = compile(p, folder, "./...", error);
    return rc || !*p->recipe.package ? rc : compile(p, server, p->recipe.package, error);
}
