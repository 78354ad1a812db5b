/* The production dependencies of a Node project.  Its package manager runs on a copy of the files
 * that describe them.
 *
 * Newer package managers run only the install scripts that the project allows, and merely warn of the others.
 * That choice is the user's, and many packages work without their script, so the build goes on.  The warning
 * is kept with the layer, and repeated whenever the layer is used. */
#include "products/compute/client/images/build.h"
#include "products/compute/client/images/context.h"

#include "client/program_json.h"
#include "log/io.h"
#include "log/typed.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum { PACKAGE_JSON_MAX = 16 << 20, LOCK_START_CAP = 256, MESSAGES_MAX = 4 << 20, WARNINGS_MAX = 40 };

struct dependencies {
    char node[LOCAL_NAME_CAP], own_node[LOCAL_NAME_CAP]; /* the versions of the base and of this machine */
    char inputs[PATH_MAX]; /* a folder */
    struct word_list parts; /* subfolders with packages of their own, in which the start script runs others */
    bool any;
};

/* Only the tool that wrote a lock applies all of it.  npm fetches the others from their makers. */
static const struct manager {
    const char *lock, *mark; /* in the lock's first lines; "": any */
    const char *package;     /* NULL: npm itself */
    const char *const *options;
    const char *production;
} managers[] = {{"npm-shrinkwrap.json", "", NULL, NULL, NULL},
                {"package-lock.json", "", NULL, NULL, NULL},
                {"pnpm-lock.yaml", "lockfileVersion: '6", "pnpm@8",
                 WORDS("--no-frozen-lockfile", "--config.node-linker=hoisted"), "--prod"},
                {"pnpm-lock.yaml", "lockfileVersion: '9", "pnpm@10",
                 WORDS("--no-frozen-lockfile", "--config.node-linker=hoisted"), "--prod"},
                {"yarn.lock", "yarn lockfile v1", "yarn@1",
                 WORDS("--pure-lockfile", "--ignore-engines", "--non-interactive"), "--production"},
                {"bun.lock", "", "bun@1", WORDS("--no-save"), "--production"},
                {"bun.lockb", "", "bun@1", WORDS("--no-save"), "--production"}};

static long major_version(const char *text)
{
    return strtol(text + strcspn(text, "0123456789"), NULL, 10);
}

/* A lock that cannot be read is left to its tool, which says why. */
static const struct manager *find_manager(const char *folder)
{
    for (size_t i = 0; i < sizeof managers / sizeof *managers; i++) {
        char path[PATH_MAX], start[LOCK_START_CAP] = "";
        if (client_path(folder, managers[i].lock, path, NULL)) continue;
        FILE *file = fopen(path, "re");
        if (!file && errno == ENOENT) continue;
        if (file) start[fread(start, 1, sizeof start - 1, file)] = 0;
        const bool is_unread = !file || ferror(file);
        if (file) (void)fclose(file);
        if (is_unread || strstr(start, managers[i].mark)) return &managers[i];
    }
    return NULL;
}

void local_node_installation(const char *folder, bool for_production, struct word_list *command)
{
    const struct manager *m = find_manager(folder);
    if (m && m->package) {
        word_list_extend(command, WORDS("npm", "exec", "--yes", "--", m->package, "install"));
        word_list_extend(command, m->options);
        word_list_extend(command, WORDS(for_production ? m->production : NULL));
        return;
    }
    word_list_extend(command, WORDS("npm", m ? "ci" : "install", "--no-audit", "--no-fund",
                                    "--no-update-notifier", "--no-engine-strict", "--loglevel=warn"));
    word_list_extend(command, for_production ? WORDS("--omit=dev", "--os=linux", "--cpu=x64", "--libc=glibc",
                                                     "--install-links=false")
                                             : WORDS("--include=dev", m ? NULL : "--no-package-lock"));
}

/* ---- the inputs ---- */

static int read_package(const char *path, json_t **package, struct dsdn_error *error)
{
    uint8_t *text = NULL;
    size_t len = 0;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, PACKAGE_JSON_MAX, &text, &len, error);
    if (!rc) rc = program_json_read(path, (const char *)text, len, package, error);
    free(text);
    return rc;
}

static int examine_package(const struct image_builder *b, json_t *package, struct dependencies *d,
                           struct dsdn_error *error)
{
    const char *wanted = json_string_value(json_object_get(json_object_get(package, "engines"), "node"));
    if (wanted && *wanted != '<' && major_version(wanted) > major_version(d->node))
        client_notice(b->options, DSDN_NOTICE_WARNING, "package.json asks for Node %s, but the base has %s",
                      wanted, d->node);
    for (const char *const *name = WORDS("preinstall", "postinstall", "heroku-postbuild"); *name;
         name++)
        if (json_object_get(json_object_get(package, "scripts"), *name))
            client_notice(
                b->options, DSDN_NOTICE_WARNING,
                "the %s script of package.json is not run; if the program needs it, add it to `command` in dsdn.yaml, or write a Dockerfile",
                *name);
    d->any = json_object_get(package, "workspaces") != NULL;
    for (const char *const *kind = WORDS("dependencies", "optionalDependencies", "peerDependencies"); *kind;
         kind++) {
        json_t *list = json_object_get(package, *kind);
        for (void *at = json_object_iter(list); at; at = json_object_iter_next(list, at)) {
            const char *source = json_string_value(json_object_iter_value(at));
            d->any = true;
            if (source && context_matches(WORDS("file:..*", "file:[/~]*", "..*", "/*"), source))
                return dsdn_fail(error, DSDN_E_USAGE,
                                 "the dependency %.100s is outside the project; put it there with `npm pack`",
                                 json_object_iter_key(at));
        }
    }
    return DSDN_OK;
}

/* Such as `server` in `npm start --prefix server`, or in `cd server && npm start`. */
static void find_parts(const char *folder, const json_t *package, struct dependencies *d)
{
    char line[PATH_MAX], path[2 * PATH_MAX], *rest = line;
    const char *start = json_string_value(json_object_get(json_object_get(package, "scripts"), "start")), *before = "";
    if (!start || json_object_get(package, "workspaces")) return;
    (void)snprintf(line, sizeof line, "%s", start);
    for (const char *word; (word = strsep(&rest, " =;&()\"'")); before = *word ? word : before) {
        const bool is_folder = *word && !strstr(word, "..") && context_matches(WORDS("cd", "--prefix", "-C", "--dir", "--cwd"), before);
        (void)snprintf(path, sizeof path, "%s/%s/package.json", folder, word);
        if (is_folder && access(path, F_OK) == 0) word_list_add(&d->parts, "%s", word);
    }
    d->any |= d->parts.cnt > 0;
}

/* The project's own scripts would need its sources and its development dependencies. */
static int copy_package(const struct image_builder *b, const char *folder, const char *from, const char *to, bool is_top,
                        struct dependencies *d, struct dsdn_error *error)
{
    json_t *package = NULL;
    int rc = read_package(from, &package, is_top ? error : NULL);
    if (rc) return is_top ? rc : tree_copy_file(from, to, error);
    if (is_top) rc = examine_package(b, package, d, error);
    if (is_top) find_parts(folder, package, d);
    (void)json_object_del(package, "scripts");
    if (!rc && json_dump_file(package, to, JSON_SORT_KEYS))
        rc = dsdn_fail_errno(error, errno, "writing %.200s", to);
    json_decref(package);
    return rc;
}

static int copy_input(const struct image_builder *b, const char *folder, const struct local_file *file,
                      struct dependencies *d, struct dsdn_error *error)
{
    char from[PATH_MAX], to[PATH_MAX];
    const bool is_package = strcmp(basename(file->name), "package.json") == 0;
    const bool is_lock = context_matches(WORDS("package-lock.json", "npm-shrinkwrap.json",
                                                     "pnpm-lock.yaml", "yarn.lock", "bun.lock*"), file->name);
    const struct manager *used = is_lock ? find_manager(folder) : NULL;
    if (is_lock && (!used || strcmp(used->lock, file->name) != 0))
        client_notice(b->options, DSDN_NOTICE_WARNING, "%s is not applied, because %s", file->name,
                      used ? "there is another lock file" : "its format is unknown; a Dockerfile can use it");
    if (!is_package && !is_lock &&
        !context_matches(WORDS("pnpm-workspace.yaml", "patches/*.patch", "*/package-lock.json", "*/pnpm-lock.yaml", "*/yarn.lock", ".npmrc", "*.tgz"), file->name))
        return DSDN_OK;
    int rc = build_source_path(folder, file, from, error);
    if (!rc) rc = tree_make_parents(d->inputs, file->name, to, error);
    if (rc) return rc;
    return is_package ? copy_package(b, folder, from, to, !strchr(file->name, '/'), d, error)
                      : tree_copy_file(from, to, error);
}

/* ---- installing ---- */

/* *answer is for dsdn_text_free, also after a failure. */
static int ask(const struct image_builder *b, const struct dependencies *d, const char *const *command,
               struct dsdn_text *answer, struct dsdn_error *error)
{
    char failure[LOCAL_NAME_CAP];
    (void)snprintf(failure, sizeof failure, "cannot run %s", *command);
    dsdn_text_init(answer, MESSAGES_MAX, 0);
    const struct build_step step = {.failure = failure,
                                    .process = {.arguments = command, .folder = d->inputs, .output = answer}};
    const int rc = build_run(b, &step, error);
    return rc || answer->len ? rc : dsdn_fail(error, DSDN_E_MALFORMED, "`%s %s` has printed nothing", *command, command[1]);
}

/* What is installed depends on the versions of the tools, and on the scripts that the user lets them run. */
static int depend_on_tools(const struct image_builder *b, struct dependencies *d, struct layer_recipe *recipe,
                           struct dsdn_error *error)
{
    struct dsdn_text node = {0}, npm = {0}, policy = {0};
    int rc = build_needs(WORDS("npm", "node"), error);
    if (!rc) rc = ask(b, d, WORDS("node", "--version"), &node, error);
    if (!rc) rc = ask(b, d, WORDS("npm", "--version"), &npm, error);
    if (!rc)
        rc = ask(b, d, WORDS("npm", "config", "get", "ignore-scripts", "allow-scripts", "dangerously-allow-all-scripts"),
                 &policy, error);
    if (!rc) {
        (void)snprintf(d->own_node, sizeof d->own_node, "%s", node.bytes);
        recipe_depends_on(recipe, node.bytes, node.len);
        recipe_depends_on(recipe, npm.bytes, npm.len);
        recipe_depends_on(recipe, policy.bytes, policy.len);
    }
    if (!rc && policy.len && strstr(policy.bytes, "ignore-scripts=true"))
        client_notice(b->options, DSDN_NOTICE_WARNING,
                      "npm is set to ignore-scripts, so a dependency that needs its install script will not work");
    dsdn_text_free(&node);
    dsdn_text_free(&npm);
    dsdn_text_free(&policy);
    return rc;
}

/* In the words of npm, pnpm and Bun. */
static bool tells_of_skipped_scripts(const char *line)
{
    return context_matches(WORDS("npm warn install-scripts*", "npm warn allow-scripts*", "*Ignored build scripts*",
                                 "*Blocked * postinstall*"),
                           line);
}

static bool is_warning(const char *line)
{
    return strcasestr(line, "warn") != NULL;
}

/* The fact "scripts" gets the lines that tell of skipped install scripts.  Other warnings are shown once. */
static int pass_on_warnings(const struct image_builder *b, struct dsdn_text *said, json_t *facts,
                            struct dsdn_error *error)
{
    json_t *scripts = json_object_get(facts, "scripts");
    size_t cnt = 0;
    for (char *rest = said->len ? said->bytes : NULL, *line; (line = strsep(&rest, "\n"));) {
        line[dsdn_shown(line, strlen(line))] = 0;
        if (tells_of_skipped_scripts(line)) {
            if (json_array_append_new(scripts, json_string(line)))
                return dsdn_fail_errno(error, ENOMEM, "describing the layer");
        } else if (is_warning(line) && cnt++ < WARNINGS_MAX) {
            client_notice(b->options, DSDN_NOTICE_WARNING, "%s", line);
        }
    }
    if (cnt > WARNINGS_MAX)
        client_notice(b->options, DSDN_NOTICE_WARNING, "the installation has %zu more warnings", cnt - WARNINGS_MAX);
    if (!said->failed) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED, "the installation of the dependencies has printed too much to read");
}

static void repeat_skipped_scripts(const struct image_builder *b, const json_t *facts)
{
    const json_t *lines = json_object_get(facts, "scripts");
    for (size_t i = 0; i < json_array_size(lines); i++)
        client_notice(b->options, DSDN_NOTICE_WARNING, "%s", json_string_value(json_array_get(lines, i)));
    if (json_array_size(lines))
        client_notice(b->options, DSDN_NOTICE_WARNING,
                      "a dependency that needs its install script will not work; allow that script in your project, and try again");
}

/* Without a target, addons are built with the installed headers instead of downloaded ones. */
static int run_npm(const struct image_builder *b, const struct dependencies *d, const char *app, json_t *facts,
                   struct dsdn_error *error)
{
    struct word_list environment = {0}, command = {0};
    struct dsdn_text said;
    dsdn_text_init(&said, MESSAGES_MAX, 0);
    word_list_extend(&environment, WORDS("NODE_ENV=production", "npm_config_arch=x64", "npm_config_platform=linux"));
    if (major_version(d->own_node) != major_version(d->node))
        word_list_add(&environment, "npm_config_target=%s", d->node);
    local_node_installation(app, true, &command);
    const struct build_step npm = {.failure = "cannot install the dependencies of package.json",
                                   .code = DSDN_E_USAGE,
                                   .process = {.arguments = (const char *const *)command.items,
                                               .environment = (const char *const *)environment.items,
                                               .folder = app,
                                               .messages = &said}};
    int rc = command.failed || environment.failed ? dsdn_fail_errno(error, ENOMEM, "starting npm") : build_run(b, &npm, error);
    if (!rc) rc = pass_on_warnings(b, &said, facts, error);
    dsdn_text_free(&said);
    word_list_free(&environment);
    word_list_free(&command);
    return rc;
}

/* Removes the inputs, and the files in which npm and node-gyp record their settings and the registry's URL.
 */
static int remove_private(void *self, const FTSENT *entry, const char *name)
{
    (void)self;
    if (entry->fts_info != FTS_F) return 0;
    const bool keep =
        strstr(name, "/node_modules/") &&
        !context_matches(WORDS(".npmrc", ".package-lock.json", "config.gypi", ".modules.yaml",
                                          ".pnpm-workspace-state*", "lock.yaml", ".yarn-integrity"), entry->fts_name);
    return !keep && unlink(entry->fts_path) ? errno : 0;
}

static int install(struct image_builder *b, const void *input, const char *work, struct built *out,
                   struct dsdn_error *error)
{
    const struct dependencies *d = input;
    char app[PATH_MAX], part[PATH_MAX];
    int rc = json_object_set_new(out->facts, "scripts", json_array())
                 ? dsdn_fail_errno(error, ENOMEM, "describing the layer")
                 : DSDN_OK;
    if (!rc) rc = tree_make_parents(work, "root" LOCAL_APP_FOLDER, app, error);
    if (!rc && rename(d->inputs, app)) rc = dsdn_fail_errno(error, errno, "moving %.200s", d->inputs);
    if (!rc) rc = run_npm(b, d, app, out->facts, error);
    for (size_t i = 0; !rc && i < d->parts.cnt; i++)
        if (!(rc = client_path(app, d->parts.items[i], part, error))) rc = run_npm(b, d, part, out->facts, error);
    if (!rc) rc = tree_walk(app, remove_private, NULL, error);
    return rc ? rc : build_layer(b, work, (struct tree_style){.time = TREE_TIME}, &out->layer, error);
}

static int add_layer(struct image_builder *b, struct dependencies *d, struct layer_recipe *recipe,
                     struct local_image *image, struct dsdn_error *error)
{
    struct built built = {0};
    int rc = depend_on_tools(b, d, recipe, error);
    if (!rc) rc = build_cache_make(b, recipe, &built, error);
    if (!rc) repeat_skipped_scripts(b, built.facts);
    json_decref(built.facts);
    return rc ? rc : build_add_layer(image, &built.layer, error);
}

int build_node_dependencies(struct image_builder *b, const struct local_project *project,
                            struct local_image *image, struct dsdn_error *error)
{
    static const struct local_file settings = {".npmrc", ".npmrc"};
    char path[PATH_MAX];
    struct dependencies d = {0};
    struct layer_recipe recipe = {
        .title = "the layer of Node dependencies", .again = b->refresh, .make = install, .input = &d};
    int rc = build_base_version(image, "node", d.node, error);
    if (!rc) rc = build_cache_scratch(b, d.inputs, error);
    for (size_t i = 0; !rc && i < project->file_cnt; i++)
        rc = copy_input(b, project->folder, &project->files[i], &d, error);
    if (!rc && d.parts.failed) rc = dsdn_fail_errno(error, ENOMEM, "reading package.json");
    if (!rc) rc = build_source_path(project->folder, &settings, path, error);
    if (!rc && access(path, F_OK) == 0) rc = copy_input(b, project->folder, &settings, &d, error);
    if (!rc) rc = tree_hash(d.inputs, recipe.key, error);
    recipe_depends_on_text(&recipe, "npm 2");
    recipe_depends_on_text(&recipe, image->platform);
    for (size_t i = 0; i < d.parts.cnt; i++) recipe_depends_on_text(&recipe, d.parts.items[i]);
    if (!rc && d.any) rc = add_layer(b, &d, &recipe, image, error);
    word_list_free(&d.parts);
    return rc;
}
