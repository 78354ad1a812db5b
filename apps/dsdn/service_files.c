#include "apps/dsdn/service_files.h"

#include "apps/dsdn/places.h"
#include "products/compute/client/deploy/service/written.h"
#include "log/typed.h"

#define SIZE(bytes) meter_size((bytes), (char[METER_SIZE_CAP]){0})

static void print_fate(enum written_fate fate, const struct written_summary *files)
{
    if (!files->cnt) return;
    if (fate == WRITTEN_KEPT)
        say_line(spoken("kept with /data (%s): %s"), SIZE(files->bytes), files->names);
    else if (fate == WRITTEN_DELETED)
        say_line(spoken("shipped, but deleted by the program: %s"), files->names);
    else if (fate == WRITTEN_LOST)
        say_line(
            spoken("not kept, and lost at a restart or move (%s): %s; `keep: auto` in dsdn.yaml keeps them"),
            SIZE(files->bytes), files->names);
    else
        say_line(spoken("not kept, as code, caches or temporary files (%s): %s"), SIZE(files->bytes),
                 files->names);
}

static void report_fates(struct written *w)
{
    static const char *const keys[WRITTEN_FATES] = {"kept", "lost", "dispensable", "deleted"};
    struct dsdn_text *t = answer_details();
    dsdn_text_key(t, "written");
    dsdn_text_open(t, '{');
    for (enum written_fate fate = 0; fate < WRITTEN_FATES; fate++) {
        written_select(w, fate);
        const struct written_summary files = written_summarize(w);
        dsdn_text_key(t, keys[fate]);
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "files", files.cnt);
        dsdn_text_member_u64(t, "bytes", files.bytes);
        dsdn_text_member_string(t, "names", files.names);
        dsdn_text_close(t, '}');
        print_fate(fate, &files);
    }
    dsdn_text_close(t, '}');
}

void summarize_service_files(struct session *s, const struct deploy_options *options, bool has_active_node)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct written w = {.cnt = 0};
    const int rc = has_active_node ? services_files(s->client, options, &w, &why) : DSDN_E_NOT_FOUND;
    if (rc)
        client_describe_name(answer_details(), "written", NULL);
    else
        report_fates(&w);
    if (rc && rc != DSDN_E_NOT_FOUND)
        agent_warn(s->client,
                   spoken("warning: the files that %s has written outside /data cannot be listed: %s"),
                   options->name, why.message);
    written_free(&w);
}

static struct dsdn_text *describe_file(const char *list, const struct written_file *file)
{
    struct dsdn_text *t = answer_item(list);
    client_describe_name(t, "path", file->path);
    dsdn_text_member_u64(t, "size", file->size);
    return t;
}

int list_service_files(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    struct written w = {.cnt = 0};
    char path[PATH_MAX];
    int rc = services_files(s->client, options, &w, error);
    if (!rc) answer_list("files");
    for (size_t i = 0; !rc && i < w.cnt; i++) {
        const struct written_file *file = &w.files[i];
        struct dsdn_text *t = describe_file("files", file);
        dsdn_text_member_string(t, "kind", file->kind);
        client_describe_bool(t, "kept", file->fate == WRITTEN_KEPT || file->fate == WRITTEN_DELETED);
        (void)snprintf(path, sizeof path, "%s", file->path);
        path[dsdn_shown(path, strlen(path))] = 0;
        printf("%-10s %10s  %s\n", file->kind, SIZE(file->size), path);
    }
    written_free(&w);
    return rc;
}

int discard_service_files(struct session *s, const struct deploy_options *options,
                          const struct service_discarding *what, struct dsdn_error *error)
{
    struct written w = {.cnt = 0};
    int rc = services_discard(s->client, options, what, &w, error);
    const struct written_summary files = written_summarize(&w);
    if (!rc) answer_list("discarded");
    for (size_t i = 0; !rc && i < w.cnt; i++)
        if (w.files[i].is_selected) (void)describe_file("discarded", &w.files[i]);
    if (!rc)
        say_line(what->restarts ? spoken("discarded %s")
                                : spoken("the next deployment, start or move discards %s"),
                 files.names);
    written_free(&w);
    return rc;
}
