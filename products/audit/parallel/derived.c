#include "products/audit/parallel/derived.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

/* ---- batches ---- */

int batch_list_open(struct batch_list *list, const struct worker_process *p, const struct division *d,
                    const char *mode, struct dsdn_error *error)
{
    char path[DSDN_CHECKPOINT_PATH];
    list->first = list->next = d->points.list[p->point].claimed.next;
    list->file = fopen(worker_file(p, "batches", path), mode);
    return list->file ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot open %.200s", path);
}

void batch_list_close(struct batch_list *list)
{
    if (list->file) (void)fclose(list->file);
    list->file = NULL;
}

/* One entry is read or written afterwards. */
static bool move_to(struct batch_list *list, uint64_t sequence)
{
    const bool is_there = sequence == list->next;
    list->next = sequence + 1;
    return is_there ||
           fseeko(list->file, (off_t)((sequence - list->first) * sizeof(struct listed_batch)), SEEK_SET) == 0;
}

static int not_written(struct dsdn_error *error)
{
    return dsdn_fail_errno(error, errno, "cannot write the list of a range's batches");
}

int batch_list_put(struct batch_list *list, const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    struct listed_batch entry = {.events = batch->op_cnt};
    memcpy(entry.hash, batch->batch.hash, 32);
    const bool written =
        move_to(list, batch->batch.header.sequence) && fwrite(&entry, sizeof entry, 1, list->file) == 1;
    return written ? DSDN_OK : not_written(error);
}

int batch_list_flush(struct batch_list *list, struct dsdn_error *error)
{
    return fflush(list->file) == 0 ? DSDN_OK : not_written(error);
}

bool batch_list_get(struct batch_list *list, uint64_t sequence, struct listed_batch *out)
{
    return sequence >= list->first && move_to(list, sequence) && fread(out, sizeof *out, 1, list->file) == 1;
}

const char *derived_log(const struct worker_process *p, char path[DSDN_CHECKPOINT_PATH])
{
    return worker_file(p, "scratch/log", path);
}

/* ---- stops ---- */

static const char *headers_path(const struct worker_process *p, const struct stop *stop,
                                char path[DSDN_CHECKPOINT_PATH])
{
    char name[WORKER_NAME_CAP];
    (void)snprintf(name, sizeof name, "scratch/headers-%" PRIu64, stop->header.height);
    return worker_file(p, name, path);
}

int derived_stop(const struct worker_process *p, const struct feed *feed, struct stop *stop,
                 struct dsdn_error *error)
{
    const struct signed_headers *headers = &feed->headers;
    char path[DSDN_CHECKPOINT_PATH];
    struct dsdn_follow_status status;
    dsdn_follow_status(feed->follow, &status);
    *stop = (struct stop){.header = status.newest,
                          .header_cnt = headers->cnt,
                          .known_from = headers->known_from,
                          .least_lag = headers->least_lag};
    dsdn_sequencer_root(dsdn_follow_sequencer(feed->follow), &stop->settled);
    FILE *file = fopen(headers_path(p, stop, path), "wbe");
    if (!file) return dsdn_fail_errno(error, errno, "cannot create %.200s", path);
    bool written = true;
    for (size_t i = 0; written && i < headers->cnt; i++)
        written = fwrite(headers->list[i], sizeof(struct signed_header), 1, file) == 1;
    return fclose(file) == 0 && written ? DSDN_OK
                                        : dsdn_fail_errno(error, errno, "cannot write %.200s", path);
}

/* At its first joint, the worker had the same headers as the chain from `known_from` on. */
int derived_take_headers(const struct worker_process *p, const struct stop *stop,
                         struct signed_headers *headers, struct dsdn_error *error)
{
    char path[DSDN_CHECKPOINT_PATH];
    int rc = DSDN_OK;
    FILE *file = fopen(headers_path(p, stop, path), "rbe");
    if (!file) return dsdn_fail_errno(error, errno, "cannot open %.200s", path);
    while (headers->cnt && headers->list[headers->cnt - 1]->sequence >= stop->known_from)
        free(headers->list[--headers->cnt]);
    headers->height = stop->header.height;
    headers->settled = stop->settled.next;
    headers->least_lag = stop->least_lag;
    for (size_t i = 0; !rc && i < stop->header_cnt; i++) {
        struct signed_header h;
        if (fread(&h, sizeof h, 1, file) != 1)
            rc = dsdn_fail(error, DSDN_E_IO, "cannot read %.200s", path);
        else if (h.sequence >= stop->known_from)
            rc = signed_headers_keep(headers, h.bytes, h.applied, error);
    }
    (void)fclose(file);
    return rc;
}
