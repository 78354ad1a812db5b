/* compile.c: makes a project's WebAssembly module with the usual tool of its language. */
#include "products/compute/client/deploy/build_watch.h"
#include "products/compute/client/deploy/project.h"
#include "log/lines.h"

#include "client/tool.h"
#include "client/program_json.h"
#include "products/compute/wasi/link.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { CARGO_OUTPUT_MAX = 64 << 20 };

/* ---- Go and C: they write to `module` ---- */

static int compile_go(const struct project *p, const char *module, struct dsdn_error *error)
{
    const struct tool go = {.arguments = (const char *[]){"go", "build", "-trimpath", "-buildvcs=false", "-o", module, ".", NULL},
                            .environment = (const char *[]){"GOOS=wasip1", "GOARCH=wasm", NULL},
                            .title = "go build",
                            .package = "Go 1.21 or later (the package golang-go)"};
    return project_run_tool(p, &go, error);
}

/* Each name gets ./ in front, so that the compiler takes none for an option. */
static int compile_c(const struct project *p, const char *module, struct dsdn_error *error)
{
    static const char packages[] = "the packages clang, lld, wasi-libc and libclang-rt-dev-wasm32";
    const char *sdk = getenv("WASI_SDK_PATH");
    char clang[AGENT_PATH_LEN] = "clang";
    size_t cnt = project_top_files(p, ".c", NULL), named = 0;
    const struct source **files = calloc(cnt, sizeof(const struct source *));
    const char *const flags[] = {clang, "--target=wasm32-wasi", "-O2", "-Wl,--stack-first,-z,stack-size=1048576", "-o", module};
    enum { FLAGS = sizeof flags / sizeof *flags };
    char **arguments = calloc(FLAGS + cnt + 3, sizeof *arguments);
    int rc = files && arguments ? DSDN_OK : folder_no_memory(error);
    if (!rc && sdk && *sdk) rc = client_path(sdk, "bin/clang", clang, error);
    if (!rc && files && arguments) {
        memcpy(arguments, flags, sizeof flags);
        (void)project_top_files(p, ".c", files);
        while (named < cnt && asprintf(&arguments[FLAGS + named], "./%s", files[named]->name) >= 0) named++;
        arguments[FLAGS + cnt] = (char *)"-lm";
        arguments[FLAGS + cnt + 1] = sdk && *sdk ? NULL : (char *)"--sysroot=/usr";
        const struct tool tool = {
            .arguments = (const char *const *)arguments, .title = "clang", .package = packages};
        rc = named < cnt ? folder_no_memory(error) : project_run_tool(p, &tool, error);
        while (named) free(arguments[FLAGS + --named]);
    }
    if (rc == DSDN_E_USAGE && !(sdk && *sdk) && access("/usr/lib/wasm32-wasi/libc.a", F_OK) != 0)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "the C library for WASI is not installed; install %s, or set WASI_SDK_PATH", packages);
    free(files);
    free(arguments);
    return rc;
}

/* ---- Rust: cargo says where the module is ---- */

/* Rust before 1.78 knows the target only by its older name. */
static int find_rust_target(const struct project *p, const char **target, struct dsdn_error *error)
{
    static const char *const targets[] = {"wasm32-wasip1", "wasm32-wasi"};
    const char *compiler = getenv("RUSTC"); /* cargo obeys it too */
    for (size_t i = 0; i < sizeof targets / sizeof *targets; i++) {
        struct dsdn_text folder;
        dsdn_text_init(&folder, AGENT_PATH_LEN, 0);
        const struct tool rustc = {.arguments = (const char *[]){compiler && *compiler ? compiler : "rustc", "--print", "target-libdir", "--target", targets[i], NULL},
                                   .package = "Rust (the packages cargo and libstd-rust-dev-wasm32)",
                                   .output = &folder,
                                   .silent = true};
        int rc = tool_run(p->client, p->dir, &rustc, error);
        if (folder.len) folder.bytes[strcspn(folder.bytes, "\n")] = 0;
        bool found = !rc && folder.len && access(folder.bytes, F_OK) == 0;
        dsdn_text_free(&folder);
        *target = targets[i];
        if (found || (rc && rc != DSDN_E_USAGE)) return rc;
    }
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "Rust's library for WASI is not installed; run `rustup target add wasm32-wasip1`, or install the package libstd-rust-dev-wasm32");
}

struct executables {
    const struct dsdn *client;
    char *module; /* the path of the last */
    size_t cnt;
};

static int take_artifact(void *self, const json_t *message, struct dsdn_error *error)
{
    struct executables *found = self;
    const char *path = json_string_value(json_object_get(message, "executable"));
    if (!path) return DSDN_OK;
    found->cnt++;
    if (snprintf(found->module, AGENT_PATH_LEN, "%s", path) < AGENT_PATH_LEN) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the path of the program that cargo has built is too long");
}

/* A procedural macro can print anything. */
static void take_printed(void *self, const char *line)
{
    agent_info(((const struct executables *)self)->client, "%s", line);
}

/* cargo reads no source that is unchanged, but lists all beside the module.  Opening them shows them to the watch. */
static void open_sources(const struct dsdn *client, const char *module)
{
    char path[AGENT_PATH_LEN], *list = NULL;
    const char *extension = strrchr(module, '.');
    size_t len = 0;
    if (!extension || snprintf(path, sizeof path, "%.*s.d", (int)(extension - module), module) < 0) return;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (dsdn_lines_read(path, CARGO_OUTPUT_MAX, &list, &why)) {
        agent_warn(client, "warning: cannot check whether the build has read private files: %s", why.message);
        return;
    }
    for (const char *at = list; *at; at++) {
        if (*at != ' ' && *at != '\n') {
            at += strncmp(at, "\\ ", 2) == 0;
            if (len < sizeof path - 1) path[len++] = *at;
            continue;
        }
        path[len] = 0;
        len = 0;
        int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        if (fd >= 0) close(fd);
    }
    free(list);
}

static int compile_rust(const struct project *p, char module[AGENT_PATH_LEN], struct dsdn_error *error)
{
    struct dsdn_text messages;
    const char *target;
    int rc = find_rust_target(p, &target, error);
    if (rc) return rc;
    dsdn_text_init(&messages, CARGO_OUTPUT_MAX, 0);
    const struct tool cargo = {
        .arguments = (const char *[]){"cargo", "build", "--quiet", "--release", "--target", target, "--message-format=json-render-diagnostics", NULL},
        .title = "cargo build",
        .package = "the package cargo",
        .output = &messages};
    rc = project_run_tool(p, &cargo, error);
    struct executables found = {.client = p->client, .module = module};
    struct program_lines lines = {"the output of `cargo build`", &found, .take_object = take_artifact, .take_text = take_printed};
    if (!rc) rc = program_lines_finish(&lines, &messages, error);
    const size_t cnt = rc ? 1 : found.cnt;
    dsdn_text_free(&messages);
    if (!rc && cnt == 1) open_sources(p->client, module);
    return cnt == 1 ? rc : dsdn_fail(error, DSDN_E_USAGE, "cargo has built %zu programs; a deployment needs exactly one", cnt);
}

/* ---- a module that is there already ---- */

static int read_module(struct project *p, struct dsdn_error *error)
{
    const struct source *file = p->intent.type == INTENT_WEB_APP ? sources_find(&p->sources, "handler.wasm") : NULL;
    size_t cnt = file ? 1 : project_top_files(p, ".wasm", NULL);
    if (cnt != 1)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the project has %zu .wasm files; list all but one in " EXCLUSIONS_FILE, cnt);
    if (!file) (void)project_top_files(p, ".wasm", &file);
    p->module_file = file->name;
    p->program_len = (size_t)file->size;
    return sources_read(&p->sources, file, DSDN_WASI_PROGRAM_MAX, &p->program, error);
}

static int compile(struct project *p, char module[AGENT_PATH_LEN], struct dsdn_error *error)
{
    struct build_watch watch;
    int rc = build_watch_begin(&watch, p, error);
    if (!rc) rc = p->language == PROJECT_GO ? compile_go(p, module, error) : p->language == PROJECT_C ? compile_c(p, module, error) : compile_rust(p, module, error);
    return build_watch_end(&watch, rc, error);
}

int project_compile(struct project *p, struct dsdn_error *error)
{
    char scratch[AGENT_PATH_LEN], module[AGENT_PATH_LEN];
    if (p->language == PROJECT_WASM) return read_module(p, error);
    int rc = scratch_make(scratch, error);
    if (!rc) rc = client_path(scratch, "program.wasm", module, error);
    if (!rc) rc = compile(p, module, error);
    if (!rc) rc = dsdn_io_read_file(&dsdn_io_system, module, DSDN_WASI_PROGRAM_MAX, &p->program, &p->program_len, error);
    if (!rc && p->language == PROJECT_GO && p->program_len >= 7 && memcmp(p->program, "!<arch>", 7) == 0)
        rc = dsdn_fail(error, DSDN_E_USAGE, "the top folder of the Go module is not package main");
    scratch_remove(scratch);
    return rc;
}
