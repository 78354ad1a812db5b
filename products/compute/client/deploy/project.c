#include "products/compute/client/deploy/project.h"

#include "products/compute/client/deploy/layout.h"
#include "products/compute/client/deploy/outgoing.h"
#include "client/tool.h"
#include "client/program_json.h"
#include "log/json_value.h"
#include "log/typed.h"
#include "roles/wasm/machine.h"
#include "products/compute/wasi/initialize.h"
#include "products/compute/wasi/link.h"
#include "sinks/wasm/wasm.h"
#include "products/storage/gateway/site_path.h"
#include "products/compute/handler/handlers.h"

#include <errno.h>
#include <stdlib.h>

#define FOLDER_MARK ".keep"

enum { PACKAGE_JSON_MAX = 1 << 20, ARTIFACT_FILES_MAX = 100000, ADDED_FILES = 2 /* the program, and the page of an app */ };

static bool has(const struct project *p, const char *name)
{
    return sources_find(&p->sources, name) != NULL;
}

size_t project_top_files(const struct project *p, const char *suffix, const struct source **found)
{
    size_t cnt = 0;
    for (size_t i = 0; i < p->sources.cnt; i++) {
        const struct source *file = &p->sources.files[i];
        const char *dot = strrchr(file->name, '.');
        if (!file->real || strchr(file->name, '/') || *file->name == '.' || !dot || strcmp(dot, suffix) != 0) continue;
        if (found) found[cnt] = file;
        cnt++;
    }
    return cnt;
}

/* ---- detection ---- */

/* These two files configure the build and are not deployed by it, so they are read even if they are links or are left out.  *text is NULL
 * if there is no such file. */
static int read_text(const char *dir, const char *name, size_t max, char path[AGENT_PATH_LEN], uint8_t **text, size_t *len,
                     struct dsdn_error *error)
{
    struct stat st;
    *text = NULL;
    *len = 0;
    int rc = client_path(dir, name, path, error);
    if (rc) return rc;
    if (lstat(path, &st) != 0) return errno == ENOENT || errno == ENOTDIR ? DSDN_OK : dsdn_fail_errno(error, errno, "reading %.200s", path);
    if (dsdn_io_special(path)) return dsdn_fail(error, DSDN_E_USAGE, "%.200s is not a regular file", path);
    return dsdn_typed_read(&dsdn_io_system, path, max, text, len, error);
}

static int read_intent(struct project *p, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    uint8_t *text;
    size_t len;
    int rc = read_text(p->dir, INTENT_FILE, INTENT_TEXT_MAX, path, &text, &len, error);
    if (!rc && !text && has(p, "dsdn.yml")) return dsdn_fail(error, DSDN_E_USAGE, "dsdn.yml is not read; rename it to " INTENT_FILE);
    if (!rc && (rc = intent_parse_settings(text, len, &p->intent, &p->settings, error))) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(text);
    return rc;
}

int project_visibility(const char *dir, enum intent_visibility *stated, struct dsdn_error *error)
{
    struct project p = {.dir = dir};
    int rc = read_intent(&p, error);
    *stated = p.intent.visibility;
    settings_free(&p.settings);
    return rc;
}

int project_load_package(const char *dir, struct dsdn_json_document *document, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    uint8_t *text;
    size_t len;
    *document = (struct dsdn_json_document){NULL, NULL};
    int rc = read_text(dir, "package.json", PACKAGE_JSON_MAX, path, &text, &len, error);
    if (!rc && text) rc = program_json_read(path, (const char *)text, len, &document->root, error);
    free(text);
    return rc;
}

int project_read_package(const char *dir, struct package *package, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    int rc = project_load_package(dir, &document, error);
    if (rc || !document.root) return rc;
    const char *name = json_string_value(json_object_get(document.root, "name"));
    (void)snprintf(package->name, sizeof package->name, "%s", name ? name : "");
    package->has_build_script = json_is_string(json_object_get(json_object_get(document.root, "scripts"), "build"));
    dsdn_json_unload(&document);
    return DSDN_OK;
}

static enum project_language find_language(const struct project *p)
{
    bool lists_themes = layout_is_hugo(p->dir) && !project_top_files(p, ".go", NULL);
    if (has(p, "go.mod") && !lists_themes) return PROJECT_GO;
    if (has(p, "Cargo.toml")) return PROJECT_RUST;
    if (project_top_files(p, ".c", NULL)) return PROJECT_C;
    return project_top_files(p, ".wasm", NULL) ? PROJECT_WASM : PROJECT_NO_PROGRAM;
}

/* A module beside pages is one of their assets, unless its name says otherwise. */
static enum intent_type find_type(const struct project *p)
{
    bool pages = p->has_build_script || has(p, "public/index.html");
    if (p->language == PROJECT_WASM && has(p, "handler.wasm")) return INTENT_WEB_APP;
    if (p->language == PROJECT_NO_PROGRAM || p->language == PROJECT_WASM) {
        if (pages || has(p, "index.html")) return INTENT_STATIC;
    }
    return p->language == PROJECT_NO_PROGRAM ? 0 : pages ? INTENT_WEB_APP : INTENT_BATCH;
}

static int not_a_project(const char *dir, struct dsdn_error *error)
{
    const char *output = layout_find_output(dir);
    if (!output) output = layout_find_manual(dir);
    if (output) return dsdn_fail(error, DSDN_E_USAGE, "%.150s is not a project, but its folder %s has pages; deploy that folder", dir, output);
    if (layout_is_hugo(dir)) return dsdn_fail(error, DSDN_E_USAGE, "%.150s is a Hugo site without public/index.html; run `hugo --baseURL /` there first", dir);
    return dsdn_fail(error, DSDN_E_USAGE,
                     "%.150s is not a project: it has no go.mod, Cargo.toml, package.json with a build script, Node.js server, *.py, *.c, *.wasm or "
                     "index.html.  For another language, add a Dockerfile, compile to a .wasm file, or name an `image` in " INTENT_FILE, dir);
}

int project_open(struct project *p, const struct dsdn *client, const char *dir, struct dsdn_error *error)
{
    return project_open_as(p, client, dir, 0, error);
}

int project_open_as(struct project *p, const struct dsdn *client, const char *dir, enum intent_type type, struct dsdn_error *error)
{
    struct package package = {.has_build_script = false};
    struct stat st;
    *p = (struct project){.client = client, .dir = dir};
    if (stat(dir, &st) == 0 && !S_ISDIR(st.st_mode)) return dsdn_fail(error, DSDN_E_USAGE, "%.200s is not a folder; deploy the folder of a project", dir);
    int rc = sources_scan(&p->sources, client, dir, error);
    if (!rc) rc = read_intent(p, error);
    if (!rc) rc = project_read_package(dir, &package, error);
    if (rc) return rc;
    p->is_type_stated = p->intent.type != 0;
    if (!p->is_type_stated) p->intent.type = type;
    p->has_build_script = package.has_build_script;
    p->language = find_language(p);
    if ((rc = recipe_choose(p, find_type(p), error)) || p->is_image) return rc;
    if (!p->intent.type && !(p->intent.type = find_type(p))) return not_a_project(dir, error);
    if (p->intent.type == INTENT_STATIC || p->language != PROJECT_NO_PROGRAM) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "type %s needs a program, and %.150s has no go.mod, Cargo.toml, *.py, *.c or *.wasm",
                     intent_value_name(INTENT_TYPE, p->intent.type), dir);
}

/* ---- routine steps ---- */

void project_mark_routine(const struct project *p, bool begins)
{
    if (p->routine) p->routine(p->self, begins);
}

int project_run_tool(const struct project *p, const struct tool *tool, struct dsdn_error *error)
{
    char step[RECIPE_WORD_CAP];
    (void)snprintf(step, sizeof step, TR(p->client, "running %s..."), tool->title);
    project_mark_routine(p, true);
    agent_progress(p->client, &(struct dsdn_progress){.text = step, .milestone = true});
    const int rc = tool_run(p->client, p->dir, tool, error);
    project_mark_routine(p, false);
    return rc;
}

/* ---- the artifact ---- */

static bool has_hidden_part(const char *path)
{
    for (const char *part = path; *part; part += *part == '/') {
        if (*part == '.' && strncmp(part, ".well-known/", 12) != 0) return true;
        part += strcspn(part, "/");
    }
    return false;
}

static bool is_top_folder_a_link(const struct project *p, const char *path)
{
    char top[FOLDER_KEY_CAP];
    size_t len = strcspn(path, "/");
    (void)snprintf(top, sizeof top, "%.*s", (int)len, path);
    return path[len] && folder_items_find(&p->sources.items, top);
}

/* Tools keep passwords and history in hidden files and folders.  A link does not make one visible, but the whole folder of the pages or
 * the input may be hidden, or a link into a hidden one.  name: the source's below that folder. */
static bool is_hidden(const struct project *p, const struct source *source, const char *name)
{
    size_t len = strlen(p->pages);
    if (has_hidden_part(source->name + len)) return true;
    if (!source->real) return false;
    return has_hidden_part(source->real + (strncmp(source->real, p->pages, len) == 0 ? len : 0)) && (name == source->name || !is_top_folder_a_link(p, source->name));
}

static int add_file(struct project *p, const char *prefix, const char *name, const struct source *source, struct dsdn_error *error)
{
    struct artifact_file *file = &p->files[p->file_cnt];
    bool chooses_python = p->is_image && strcmp(name, ".python-version") == 0;
    if (source && !chooses_python && is_hidden(p, source, name)) {
        if (!p->hidden_cnt++) p->first_hidden = source->name;
        return DSDN_OK;
    }
    if (source && !source->real) {
        agent_warn(p->client, TR(p->client, "warning: %s is left out: it is a link to something that is not part of the project"), source->name);
        return DSDN_OK;
    }
    int rc = source ? sources_check_content(&p->sources, p->client, source, p->force, error) : DSDN_OK;
    if (rc) return rc;
    if (p->file_cnt == ARTIFACT_FILES_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "a deployment has at most %d files", ARTIFACT_FILES_MAX);
    if (asprintf(&file->key, "%s%s", prefix, name) < 0) return folder_no_memory(error);
    file->source = source;
    p->file_cnt++;
    rc = bucket_key_check(bucket_key_of(file->key), error);
    if (rc) dsdn_error_at(error, name, DSDN_NO_OFFSET);
    return rc;
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(((const struct artifact_file *)a)->key, ((const struct artifact_file *)b)->key);
}

const struct artifact_file *project_file(const struct project *p, const char *key)
{
    return bsearch(&(struct artifact_file){.key = (char *)key}, p->files, p->file_cnt, sizeof *p->files, compare_keys);
}

bool project_is_page(const char *key)
{
    return *key != '.' && strcmp(layout_extension(key), ".html") == 0;
}

char *project_read_page(struct project *p, const struct artifact_file *file)
{
    uint8_t *text = NULL;
    if (!file || sources_read(&p->sources, file->source, HTML_PAGE_MAX, &text, &(struct dsdn_error){0})) {
        free(text);
        return NULL;
    }
    text[file->source->size] = 0;
    return (char *)text;
}

int project_object(const struct project *p, const char *name, const char *reason, struct dsdn_error *error)
{
    if (p->intent.visibility == INTENT_PUBLIC && !p->force) return dsdn_fail(error, DSDN_E_USAGE, "%.200s: %s, or publish anyway with --force", name, reason);
    agent_warn(p->client, TR(p->client, "warning: %s: %s"), name, reason);
    return DSDN_OK;
}

/* They are added in the order of their keys, except for the page of an app. */
static int add_pages(struct project *p, struct dsdn_error *error)
{
    const struct source *files, *app_page = NULL;
    size_t cnt = sources_below(&p->sources, p->pages, &files);
    int rc = DSDN_OK;
    for (size_t i = 0; i < cnt && !rc; i++) {
        const char *name = files[i].name + strlen(p->pages);
        if (strcmp(files[i].name, INTENT_FILE) != 0 && (p->intent.type == INTENT_STATIC || strcmp(files[i].name, "handler.wasm") != 0))
            rc = add_file(p, "", name, &files[i], error);
    }
    if (!rc) rc = project_examine_home(p, &app_page, error);
    if (rc || !app_page) return rc;
    agent_info(p->client, TR(p->client, "a single-page app: %s also answers for its routes"), app_page->name);
    return add_file(p, "", SITE_APP_KEY, app_page, error);
}

static int add_input(struct project *p, struct dsdn_error *error)
{
    const struct source *files;
    size_t cnt = sources_below(&p->sources, "input", &files);
    uint64_t bytes = 0;
    int rc = DSDN_OK;
    for (size_t i = 0; i < cnt && !rc; i++) {
        const char *rest = files[i].name + strlen("input");
        if (*rest && *rest != '/') continue;
        rc = add_file(p, DEPLOY_INPUT, rest, &files[i], error);
    }
    if (p->is_image && !has(p, "input")) return rc; /* a large folder becomes a layer */
    for (size_t i = 0; i < p->file_cnt; i++) bytes += p->files[i].source->size;
    return rc || bytes <= DSDN_WASM_INPUT_MAX ? rc : dsdn_fail(error, DSDN_E_TOO_LARGE, "input has more than 16 MiB, which is the most that a program can read");
}

/* The linked module is stored, so its hash stays the same in later releases.  Loading it here refuses what no node or gateway could run,
 * before anything is paid. */
static int add_program(struct project *p, struct dsdn_error *error)
{
    const struct dsdn_view built = {p->program, p->program_len};
    struct dsdn_wasi_linked linked = {.module = NULL};
    struct dsdn_wasm_program *loaded = NULL;
    bool is_handler = p->intent.type == INTENT_WEB_APP, is_wasi = dsdn_wasi_wanted(built);
    int rc = is_wasi ? dsdn_wasi_link_as(built, &(struct dsdn_wasi_link_options){0}, &linked, error)
                     : dsdn_wasm_initialize(built, &linked.module, &linked.len, error);
    if (!rc) rc = (is_handler ? dsdn_wasm_load_small : dsdn_wasm_load)(linked.module ? linked.module : built.bytes, linked.module ? linked.len : built.len, &loaded, error);
    if (rc && p->module_file) dsdn_error_at(error, p->module_file, DSDN_NO_OFFSET);
    if (!rc && is_handler && !is_wasi) rc = dsdn_fail(error, DSDN_E_FORMAT, "a handler must be a WASI program");
    if (!rc) memcpy(p->program_hash, dsdn_wasm_program_id(loaded), 32);
    if (loaded) dsdn_wasm_unload(loaded);
    if (!rc && linked.module) {
        free(p->program);
        p->program = linked.module;
        p->program_len = linked.len;
        linked.module = NULL;
    }
    dsdn_wasi_linked_free(&linked);
    return rc ? rc : add_file(p, "", is_handler ? HANDLER_KEY : DEPLOY_PROGRAM, NULL, error);
}

bool project_is_input(const char *name)
{
    return strcmp(name, "input") == 0 || strncmp(name, "input/", strlen("input/")) == 0;
}

static int add_sources(struct project *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < p->sources.cnt && !rc; i++) {
        const struct source *file = &p->sources.files[i];
        if (project_is_input(file->name) || !recipe_includes(file)) continue;
        if (p->use == PROJECT_IS_DEPLOYED && file->size > PROJECT_FILE_MAX)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "%.200s has more than 1 GiB; list it in " EXCLUSIONS_FILE, file->name);
        rc = add_file(p, DEPLOY_SOURCES "/", file->name, file, error);
    }
    return rc;
}

/* A bucket has only files, so each folder gets a hidden one, which no image includes. */
static int add_empty_folders(struct project *p, struct dsdn_error *error)
{
    static const struct source mark = {.name = (char *)FOLDER_MARK};
    for (size_t i = 0; i < p->empty_folders.cnt; i++) {
        const char *folder = p->empty_folders.items[i];
        struct artifact_file *file = &p->files[p->file_cnt];
        if (project_is_input(folder)) continue;
        if (asprintf(&file->key, DEPLOY_SOURCES "/%s/" FOLDER_MARK, folder) < 0) return folder_no_memory(error);
        file->source = &mark;
        p->file_cnt++;
        const int rc = bucket_key_check(bucket_key_of(file->key), error);
        if (rc) return rc;
    }
    return DSDN_OK;
}

int project_build(struct project *p, struct dsdn_error *error)
{
    bool is_site = intent_compile(p->intent).site, has_pages = false;
    int rc = is_site ? project_find_pages(p, &has_pages, error) : DSDN_OK;
    bool only_warns = p->force || p->intent.visibility != INTENT_PUBLIC;
    if (!rc) rc = exclusions_check(p->sources.exclusions, only_warns, error);
    if (!rc && p->is_image) rc = recipe_find_empty_folders(p, error);
    if (!rc && !(p->files = calloc(p->sources.cnt + p->empty_folders.cnt + ADDED_FILES, sizeof *p->files))) return folder_no_memory(error);
    if (!rc && has_pages) rc = add_pages(p, error);
    if (!rc && !is_site) rc = add_input(p, error);
    if (!rc && p->hidden_cnt) agent_warn(p->client, TR(p->client, "warning: hidden files are left out: %s (%zu in all)"), p->first_hidden, p->hidden_cnt);
    if (!rc && p->is_image) rc = add_sources(p, error);
    if (!rc && p->is_image) rc = add_empty_folders(p, error);
    if (!rc && !p->is_image && p->intent.type != INTENT_STATIC && !(rc = project_compile(p, error))) rc = add_program(p, error);
    if (!rc) qsort(p->files, p->file_cnt, sizeof *p->files, compare_keys);
    return rc || p->use == PROJECT_RUNS_HERE ? rc : outgoing_check_artifact(p, error);
}

void project_close(struct project *p)
{
    for (size_t i = 0; i < p->file_cnt; i++) free(p->files[i].key);
    free(p->files);
    free(p->program);
    word_list_free(&p->empty_folders);
    recipe_free(&p->recipe);
    procfile_free(&p->procfile);
    settings_free(&p->settings);
    sources_free(&p->sources);
}
