#include "products/storage/client/backup/dispute.h"

#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/private.h"

#include <stdio.h>
#include <stdlib.h>

/* The words of one dispute in the record's list. */
enum { PATH, FIRST, LAST, WHY, WORDS };

static bool overlaps(const char *one, const char *other)
{
    return folder_path_within(one, other) || folder_path_within(other, one);
}

static size_t count_words(const struct backup_record *record)
{
    return record->disputes.cnt - record->disputes.cnt % WORDS;
}

static void remove_at(struct word_list *list, size_t at)
{
    for (size_t i = at; i < at + WORDS; i++) free(list->items[i]);
    list->cnt -= WORDS;
    memmove(list->items + at, list->items + at + WORDS, (list->cnt - at + 1) * sizeof *list->items);
}

/* The record may name a snapshot that its run is about to take, or has never taken. */
int backup_dispute_add(struct folders *f, const struct folder_place *top, struct backup_record *record,
                       const char *path, const char *why, struct dsdn_error *error)
{
    struct word_list *list = &record->disputes;
    struct bucket_history history = {0};
    char first[BUCKET_SNAPSHOT_NAME_MAX + 1];
    int rc;
    FOLDER_AWAIT(rc, f, error, bucket_history_read(top->bucket, &history, error));
    const struct bucket_snapshot *newest = rc ? NULL : backup_newest_before(&history, UINT64_MAX, false);
    (void)snprintf(first, sizeof first, "%s", newest ? newest->name : "");
    bucket_history_free(&history);
    if (rc) return rc;
    for (size_t at = count_words(record); at;) {
        at -= WORDS;
        if (strcmp(list->items[at + PATH], path) != 0) continue;
        (void)snprintf(first, sizeof first, "%s", list->items[at + FIRST]);
        remove_at(list, at);
    }
    word_list_extend(list,
                     (const char *[]){path, first, record->snapshot ? record->snapshot : first, why, NULL});
    return list->failed ? backup_no_memory(error) : DSDN_OK;
}

bool backup_dispute_remove(struct backup_record *record, const char *path)
{
    const size_t before = record->disputes.cnt;
    for (size_t at = count_words(record); at;) {
        at -= WORDS;
        if (folder_path_within(record->disputes.items[at + PATH], path)) remove_at(&record->disputes, at);
    }
    return record->disputes.cnt < before;
}

void backup_dispute_prune(struct backup_record *record)
{
    for (size_t at = count_words(record); at;) {
        bool is_stored = false;
        at -= WORDS;
        for (size_t i = 0; i < record->result_cnt; i++)
            is_stored |= overlaps(record->results[i].path, record->disputes.items[at + PATH]);
        if (!is_stored) remove_at(&record->disputes, at);
    }
}

bool backup_dispute_keeps(const struct backup_record *record, const char *snapshot)
{
    for (size_t at = 0; at < count_words(record); at += WORDS) {
        char *const *words = record->disputes.items + at;
        if (strcmp(words[FIRST], snapshot) == 0 || strcmp(words[LAST], snapshot) == 0) return true;
    }
    return false;
}

const char *backup_dispute_warn(struct folders *f, const struct backup_record *record, const char *path)
{
    const char *found = NULL;
    for (size_t at = 0; at < count_words(record); at += WORDS) {
        char *const *words = record->disputes.items + at;
        if (!overlaps(words[PATH], path)) continue;
        found = words[PATH];
        folder_warn(f, found, "%s; the replaced files are in the snapshot %s", words[WHY], words[LAST]);
        if (*words[FIRST] && strcmp(words[FIRST], words[LAST]) != 0)
            folder_warn(f, found, "the snapshot %s is from before it first changed hands", words[FIRST]);
    }
    return found;
}

int backup_dispute_fail(const char *path, struct dsdn_error *error)
{
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "two machines seem to back up %.100s; the files of both are kept.  Run `dsdn backup --stop` "
        "on the wrong one.  On the right one, restore what it lacks, and back up once with --force",
        path);
}
