/* kept_files.c: lists, searches and discards written files, with commands in the active node's guest. */
#include "products/compute/client/deploy/service/keep.h"

#include "products/compute/client/deploy/private.h"
#include "products/storage/client/folders/meter.h"
#include "log/typed.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { COMMAND_MS = 120000, OUTPUT_MAX = 256 << 20, COMPLAINT_CAP = 200, NO_SUCH_COMMAND = 127 };
enum { LARGE_SHARE = 20 }; /* a smaller part of the disk is not worth naming */

static const struct dsdn_view NO_INPUT = {NULL, 0};

/* ---- commands ---- */

struct reply {
    struct dsdn_buffer *output;
    char complaint[COMPLAINT_CAP];
};

static int on_output(void *self, bool is_error, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct reply *reply = self;
    const size_t len = strlen(reply->complaint);
    if (is_error)
        (void)snprintf(reply->complaint + len, COMPLAINT_CAP - len, "%.*s", (int)bytes.len,
                       (const char *)bytes.bytes);
    if (is_error || !reply->output) return DSDN_OK;
    if (reply->output->len + bytes.len > OUTPUT_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the node has sent more than %d MiB", OUTPUT_MAX >> 20);
    return dsdn_buffer_add(reply->output, bytes.bytes, bytes.len, error);
}

int owned_ask_guest(struct owned *s, const char *const *words, struct dsdn_view input,
                    struct dsdn_buffer *output, struct dsdn_error *error)
{
    struct reply reply = {.output = output};
    struct services_command command = {
        .arguments = words, .input = memfd_create("input", MFD_CLOEXEC), .output = on_output, .self = &reply};
    int status = 0;
    while (words[command.argument_cnt]) command.argument_cnt++;
    if (command.input < 0) return dsdn_fail_errno(error, errno, "preparing a command for %s", s->name);
    int rc = input.len && pwrite(command.input, input.bytes, input.len, 0) != (ssize_t)input.len
                 ? folder_no_memory(error)
                 : contact_run(s, &command, COMMAND_MS, &status, error);
    close(command.input);
    if (rc || !status) return rc;
    if (status == NO_SUCH_COMMAND)
        return dsdn_fail(
            error, DSDN_E_FORMAT,
            "its virtual machine is too old to list them; copy what you need to /data with `dsdn exec`");
    reply.complaint[dsdn_shown(reply.complaint, strcspn(reply.complaint, "\n"))] = 0;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s",
                     *reply.complaint ? reply.complaint : "a command has failed in the service");
}

static int ask_for_files(struct owned *s, const char *const *words, struct dsdn_view input, struct written *w,
                         struct dsdn_error *error)
{
    int rc = owned_ask_guest(s, words, input, &w->text, error);
    return rc ? rc : written_parse(w, error);
}

/* ---- listing ---- */

int owned_list_written(struct owned *s, struct written *w, struct dsdn_error *error)
{
    return ask_for_files(s, (const char *[]){DSDN_KEPT_COMMAND, "list", NULL}, NO_INPUT, w, error);
}

int owned_list_late(struct owned *s, struct written *w, struct dsdn_error *error)
{
    return ask_for_files(s, (const char *[]){DSDN_KEPT_COMMAND, "late", NULL}, NO_INPUT, w, error);
}

/* False: the guest is of release 0.4.0 or earlier, has no disk, or does not answer. */
static bool ask_for_room(struct owned *s, uint64_t *used)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_buffer text = {.bytes = NULL};
    char *end = NULL;
    int rc = owned_ask_guest(s, (const char *[]){DSDN_KEPT_COMMAND, "room", NULL}, NO_INPUT, &text, &why);
    if (!rc && !dsdn_buffer_add(&text, (const uint8_t *)"", 1, &why))
        *used = strtoull((const char *)text.bytes, &end, 10);
    const bool is_known = end && *end == ' ';
    free(text.bytes);
    return is_known;
}

/* A save leaves out what is not kept, and may be a quarter of an hour old, so its size does not show this. */
static void warn_of_room(struct owned *s, const struct written *w)
{
    const struct dsdn *a = s->client;
    const uint64_t disk_mb = service_disk_mb(s->version.disk_mb, s->version.memory_mb);
    const struct written_file *largest = NULL;
    char used_text[METER_SIZE_CAP], size_text[METER_SIZE_CAP];
    uint64_t written = 0, used = 0;
    for (size_t i = 0; keep_is_on(&s->version) && i < w->cnt; i++) {
        written += w->files[i].size;
        if (!largest || w->files[i].size > largest->size) largest = &w->files[i];
    }
    if (!ask_for_room(s, &used)) used = written;
    if (!service_data_is_tight(used, disk_mb)) return;
    agent_warn(
        a,
        TR(a,
           "warning: the files of %s take %s of its %llu MiB, and writes fail when those are full; delete files, or raise `disk` in dsdn.yaml"),
        s->name, meter_size(used, used_text), (unsigned long long)disk_mb);
    if (largest && largest->size >= used / LARGE_SHARE)
        agent_warn(a, TR(a, "the largest file outside /data has %s: %s"),
                   meter_size(largest->size, size_text), largest->path);
}

void owned_warn_of_room(struct owned *s)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct written w = {.cnt = 0};
    uint64_t used;
    const bool has_room =
        ask_for_room(s, &used) &&
        !service_data_is_tight(used, service_disk_mb(s->version.disk_mb, s->version.memory_mb));
    if (!has_room && !owned_list_written(s, &w, &why)) warn_of_room(s, &w);
    written_free(&w);
}

int services_files(struct dsdn *client, const struct deploy_options *options, struct written *w,
                   struct dsdn_error *error)
{
    struct owned s;
    int rc = owned_open(&s, client, options, false, error);
    if (!rc) rc = owned_check_running(&s, error);
    if (!rc) rc = owned_list_written(&s, w, error);
    if (!rc) warn_of_room(&s, w);
    return owned_close(&s, rc);
}

void owned_name_changed_files(struct owned *s)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    struct written w = {.cnt = 0};
    if (!keep_is_on(&s->version)) return;
    const int rc = owned_list_written(s, &w, &why);
    for (size_t i = 0; !rc && i < w.cnt; i++)
        w.files[i].is_selected = strcmp(w.files[i].kind, "changed") == 0;
    if (rc) {
        agent_warn(a, TR(a, "warning: the files that %s has written outside /data cannot be listed: %s"),
                   s->name, why.message);
    } else if (written_summarize(&w).cnt) {
        agent_warn(
            a,
            TR(a,
               "warning: the variables are new, but these files of the project stay as the program has changed them, and may hold old values; `dsdn service discard %s PATH` brings back the project's copy:"),
            s->name);
        owned_print_outline(s, &w);
    }
    written_free(&w);
}

void owned_print_outline(const struct owned *s, const struct written *w)
{
    const struct dsdn *a = s->client;
    struct written_line lines[WRITTEN_LINES_MAX];
    const size_t cnt = written_outline(w, lines);
    for (const struct written_line *line = lines; line < lines + cnt; line++)
        if (line->cnt == 1)
            agent_warn(a, "  %s", line->path);
        else
            agent_warn(a, "  %.*s (%s)", (int)line->len, line->path,
                       TR_COUNTED(a, line->cnt, "file", "files"));
}

void owned_name_holders(struct owned *s, struct dsdn_view values)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn *a = s->client;
    struct written w = {.cnt = 0};
    if (!values.len || !keep_is_on(&s->version)) return;
    int rc = ask_for_files(s, (const char *[]){DSDN_KEPT_COMMAND, "holding", NULL}, values, &w, &why);
    written_select(&w, WRITTEN_KEPT);
    const struct written_summary holders = written_summarize(&w);
    if (rc)
        agent_warn(a, TR(a, "warning: the kept files were not searched for the old value: %s"), why.message);
    else if (holders.cnt)
        agent_warn(
            a,
            TR(a,
               "warning: kept files still hold the old value, and the program may go on using it: %s; `dsdn service discard %s PATH` discards one"),
            holders.names, s->name);
    written_free(&w);
}

/* ---- discarding ---- */

/* A mistyped path must discard nothing, so the guest hears of none until all are known. */
static int select_discarded(const struct owned *s, const struct word_list *paths, struct written *w,
                            struct dsdn_error *error)
{
    for (size_t i = 0; i < paths->cnt; i++) {
        bool is_found = false;
        for (struct written_file *f = w->files; f < w->files + w->cnt; f++)
            if ((f->fate == WRITTEN_KEPT || f->fate == WRITTEN_DELETED) &&
                kept_covers(paths->items[i], f->path))
                is_found = f->is_selected = true;
        if (!is_found)
            return dsdn_fail(error, DSDN_E_NOT_FOUND,
                             "%s keeps no file at %.150s; `dsdn service files %s` lists its files", s->name,
                             paths->items[i], s->name);
    }
    return DSDN_OK;
}

static int mark_discarded(struct owned *s, const struct word_list *paths, struct dsdn_error *error)
{
    struct word_list words = {.items = NULL};
    word_list_extend(&words, (const char *[]){DSDN_KEPT_COMMAND, "discard", NULL});
    word_list_extend(&words, (const char *const *)paths->items);
    int rc = words.failed ? folder_no_memory(error)
                          : owned_ask_guest(s, (const char *const *)words.items, NO_INPUT, NULL, error);
    word_list_free(&words);
    return rc ? rc : owned_save(s, error); /* a rehearsal starts from a save */
}

static int do_nothing(struct owned *s, void *unused, struct dsdn_error *error)
{
    (void)s, (void)unused, (void)error;
    return DSDN_OK;
}

static int discard_and_restart(struct owned *s, const struct word_list *paths, struct dsdn_error *error)
{
    int rc = owned_check_layers(s, error);
    if (!rc) rc = owned_read_secrets(s, error);
    if (!rc && !s->options.force) rc = owned_check_stop(s, error); /* a refusal must leave no marks */
    if (!rc) rc = owned_fund_data(s, error);
    if (!rc) rc = mark_discarded(s, paths, error);
    return rc ? rc : owned_while_stopped(s, do_nothing, NULL, error);
}

int services_discard(struct dsdn *client, const struct deploy_options *options,
                     const struct service_discarding *what, struct written *discarded,
                     struct dsdn_error *error)
{
    struct word_list absolute = {.items = NULL};
    struct owned s;
    int rc = owned_open_current(&s, client, options, error);
    if (!rc) rc = owned_check_running(&s, error);
    if (!rc && !what->path_cnt) rc = keep_add_path(&s.version, "/", &absolute, error);
    for (size_t i = 0; !rc && i < what->path_cnt; i++)
        rc = keep_add_path(&s.version, what->paths[i], &absolute, error);
    if (!rc) rc = owned_list_written(&s, discarded, error);
    if (!rc) rc = select_discarded(&s, &absolute, discarded, error);
    if (!rc)
        rc =
            what->restarts ? discard_and_restart(&s, &absolute, error) : mark_discarded(&s, &absolute, error);
    word_list_free(&absolute);
    return owned_close(&s, rc);
}
