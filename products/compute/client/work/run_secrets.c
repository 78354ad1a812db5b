#include "products/compute/client/work/run_secrets.h"

#include "products/storage/client/folders/address.h"
#include "client/local.h"
#include "roles/wasm/machine.h"
#include "products/storage/patterns/private_files.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <unistd.h>

int client_take_piped_input(const struct dsdn_options *client, struct dsdn_run_options *options,
                            uint8_t **bytes, struct dsdn_error *error)
{
    const char *path = client_input_path(options->input);
    *bytes = NULL;
    if (!path || options->input_bytes || !client_is_stream(path)) return DSDN_OK;
    const int rc = client_read_input(client, path, DSDN_WASM_INPUT_MAX, bytes, &options->input_len, error);
    options->input = NULL;
    options->input_bytes = *bytes;
    return rc;
}

/* What is missing or is no regular file is left to the run, which reports it. */
static int check_path(struct outgoing *o, const char *path, const char *name, struct dsdn_error *error)
{
    char real[PATH_MAX];
    struct stat st;
    if (!path || stat(path, &st) || !S_ISREG(st.st_mode)) return DSDN_OK;
    const struct outgoing_file f = {
        name ? name : path,
        realpath(path, real),
        {path, .fd = open(path, O_RDONLY | O_CLOEXEC), .size = (uint64_t)st.st_size},
        .is_named = !name};
    if (f.content.fd < 0) return dsdn_fail_errno(error, errno, "reading %.200s", path);
    const int rc = outgoing_file(o, &f, error);
    close(f.content.fd);
    return rc;
}

static int check_bytes(struct outgoing *o, const char *name, const void *bytes, size_t len,
                       struct dsdn_error *error)
{
    const struct outgoing_file f = {name, NULL, {name, bytes, -1, .size = len}, .is_named = true};
    return bytes ? outgoing_file(o, &f, error) : DSDN_OK;
}

/* As a word of a command, 64 hex digits are likelier to be a hash than a key, so only values are sought. */
static int check_words(struct outgoing *o, const char *name, const char *const *words, size_t cnt,
                       struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && words && i < cnt; i++) {
        const struct file_content content = {name, (const uint8_t *)words[i], -1, .size = strlen(words[i])};
        rc = outgoing_file(o, &(struct outgoing_file){name, NULL, content, .is_foreign = true}, error);
    }
    return rc;
}

static int check_command(struct outgoing *o, const struct dsdn_run_options *options, struct dsdn_error *error)
{
    int rc = check_bytes(o, "the input", options->input_bytes, options->input_len, error);
    if (!rc) rc = check_words(o, "an argument", options->arguments, options->argument_cnt, error);
    return rc ? rc : check_words(o, "a variable", options->environment, options->environment_cnt, error);
}

/* The run refuses these itself, and --force does not change that. */
static bool is_never_sent(struct exclusions *private, const FTSENT *e, const char *name)
{
    enum { KEY_FILE_BYTES = 65 };
    return exclusions_match(private, name) ||
           (e->fts_statp->st_size == KEY_FILE_BYTES &&
            secrets_name_is((const char *[]){"key", "*.key", NULL}, e->fts_name));
}

static bool is_environment(const char *folder)
{
    char path[AGENT_PATH_LEN];
    return !client_path(folder, "pyvenv.cfg", path, NULL) && access(path, F_OK) == 0;
}

static int check_folder(struct outgoing *o, const char *folder, struct dsdn_error *error)
{
    char root[PATH_MAX];
    FTS *tree =
        realpath(folder, root) ? fts_open((char *[]){root, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
    struct exclusions *private = NULL;
    int rc = tree ? private_files_open(folder, &private, error)
                  : dsdn_fail_errno(error, errno, "reading %.200s", folder);
    surroundings_enter(&o->around, folder);
    for (FTSENT *e; !rc && (e = fts_read(tree));) {
        const char *name = e->fts_path + strlen(root) + (e->fts_level && root[1]);
        if (e->fts_info == FTS_D && e->fts_level && is_environment(e->fts_path))
            (void)fts_set(tree, e, FTS_SKIP); /* a run leaves it out */
        if (e->fts_info == FTS_F && !is_never_sent(private, e, name))
            rc = check_path(o, e->fts_path, name, error);
    }
    exclusions_close(private);
    if (tree) (void)fts_close(tree);
    return rc;
}

static void add_folder(struct word_list *folders, const char *option, size_t len)
{
    char path[PATH_MAX];
    struct stat st;
    (void)snprintf(path, sizeof path, "%.*s", (int)len, option);
    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode)) word_list_add(folders, "%s", path);
}

static int check_all(struct outgoing *o, const struct dsdn_run_options *options, bool with_program,
                     const struct word_list *folders, struct dsdn_error *error)
{
    const char *const files[] = {options->program_bytes ? NULL : options->program,
                                 client_input_path(options->input), options->store};
    const size_t file_cnt = sizeof files / sizeof *files;
    int rc = surroundings_learn_here(&o->around, error);
    for (size_t i = 0; !rc && i < file_cnt; i++) rc = surroundings_learn_beside(&o->around, files[i], error);
    for (size_t i = 0; !rc && i < folders->cnt; i++)
        rc = surroundings_learn(&o->around, folders->items[i], "", false, error);

    if (!rc) rc = check_command(o, options, error);
    if (!rc && with_program)
        rc = check_bytes(o, "the program", options->program_bytes, options->program_len, error);
    if (!rc) rc = check_bytes(o, "the store", options->store_bytes, options->store_len, error);
    for (size_t i = !with_program; !rc && i < file_cnt; i++) rc = check_path(o, files[i], NULL, error);
    for (size_t i = 0; !rc && i < folders->cnt; i++) rc = check_folder(o, folders->items[i], error);
    return rc;
}

/* The run reports a list that is NULL. */
int client_check_run_files(struct outgoing *o, const struct dsdn_run_options *options, bool with_program,
                           struct dsdn_error *error)
{
    struct word_list folders = {0};
    for (size_t i = 0; options->folders && i < options->folder_cnt; i++) {
        const char *option = options->folders[i], *end = strstr(option, "::");
        if (!strncmp(option, FOLDER_SCHEME, strlen(FOLDER_SCHEME)))
            continue; /* none of it leaves this machine */
        add_folder(&folders, option, end ? (size_t)(end - option) : strlen(option));
    }
    if (options->data) add_folder(&folders, options->data, strlen(options->data));
    const int rc = folders.failed ? dsdn_fail_errno(error, ENOMEM, "listing the folders of the run")
                                  : check_all(o, options, with_program, &folders, error);
    word_list_free(&folders);
    return rc;
}
