/* save.c: the SAVE stream. */
#include "guest/service/tree.h"

#include <stdlib.h>

struct save {
    struct service *s;
    struct records records;
    struct tree *tree; /* what is being sent */
};

static void release(struct save *save, const char *failure)
{
    save->s->transfer.stream = NULL;
    tree_free(save->tree);
    records_end(&save->records, failure);
    free(save);
}

/* Returns whether the stream goes on. */
static bool obey(struct save *save, int type, struct dsdn_error *error)
{
    struct service *s = save->s;
    if (!save->tree && (type == DSDN_GUEST_RECORD_START || type == DSDN_GUEST_RECORD_FULL)) {
        save->tree = tree_take(type == DSDN_GUEST_RECORD_FULL ? NULL : s->saved, s->g->job.disk_bytes,
                               &save->records, error);
        records_put(&save->records, DSDN_GUEST_RECORD_END, NULL, 0);
        return save->tree;
    }
    if (save->tree && type == DSDN_GUEST_RECORD_END && !save->records.out_len) {
        tree_free(s->saved);
        s->saved = save->tree;
        save->tree = NULL;
    } else {
        dsdn_fail(error, DSDN_E_MALFORMED, "unexpected record on the SAVE stream");
    }
    return false;
}

static void on_stream(void *self, struct mux_stream *stream)
{
    struct save *save = self;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_view body;
    bool goes_on = true;
    for (int type; goes_on && (type = records_next(&save->records, &body));)
        goes_on = obey(save, type, &error);
    if (goes_on && !mux_is_closed(stream))
        (void)records_flush(&save->records);
    else
        release(save, error.code ? error.message : NULL);
}

void save_accept(struct service *s, struct mux_stream *stream)
{
    if (s->transfer.stream || s->data_incomplete) {
        mux_reset(stream, MUX_BUSY,
                  s->transfer.stream ? "/data is being saved or restored"
                                     : "/data was not restored completely");
        return;
    }
    struct save *save = must(calloc(1, sizeof *save));
    save->s = s;
    save->records.stream = stream;
    s->transfer = (struct transfer){stream, on_stream, save};
    mux_watch(stream, on_stream, save);
}
