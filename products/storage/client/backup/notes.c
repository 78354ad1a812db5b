#include "products/storage/client/backup/notes.h"

#include "products/storage/client/backup/plan.h"
#include "client/light.h"
#include "client/money/rent.h"
#include "client/servers.h"
#include "log/array.h"
#include "roles/amount.h"
#include "roles/dsdn.h"
#include "roles/storage/deposit.h"
#include "roles/storage/owned.h"
#include "roles/storage/queries.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

/* The parts of a row's name.  Numbers are big-endian, so that names sort by version and then by index. */
enum { TAG_AT = 8, SERIAL_AT = 16, NONCE_AT = 20, COUNT_AT = 28, INDEX_AT = 30, NAME_LEN = 32 };
enum { PIECE_LEN = 32, ROWS_AT_ONCE = AGENT_EVENTS_MAX / 2, TRANSIT_S = 3600 };

struct rows {
    uint8_t prefix[SERIAL_AT];
    struct found_row {
        struct note_row row;
        bool is_deleted;
    } *items; /* by name; for free() */
    size_t cnt, cap;
};

/* ---- names ---- */

static size_t number_at(const uint8_t *name, size_t at, size_t end)
{
    size_t number = 0;
    for (; at < end; at++) number = (number << 8) | name[at];
    return number;
}

static void set_number(uint8_t *name, size_t at, size_t end, size_t number)
{
    for (; end-- > at; number >>= 8) name[end] = (uint8_t)number;
}

/* It begins like the name of a container, so that no release takes the row for a file. */
static void make_prefix(const struct dsdn *a, struct dsdn_view subject, uint8_t prefix[SERIAL_AT])
{
    static const uint8_t container[] = "DSDNPACK";
    uint8_t hash[32];
    crypto_generichash(hash, sizeof hash, subject.bytes, subject.len, a->key.secret, crypto_sign_SEEDBYTES);
    memcpy(prefix, container, TAG_AT);
    memcpy(prefix + TAG_AT, hash, SERIAL_AT - TAG_AT);
}

/* ---- reading ---- */

static int compare_names(const void *left, const void *right)
{
    return memcmp(left, right, NAME_LEN);
}

static int list_rows(struct dsdn *a, struct dsdn_view subject, struct rows *rows, struct dsdn_error *error)
{
    make_prefix(a, subject, rows->prefix);
    int rc = agent_need_owner(a, a->key.public_key, error);
    if (rc) return rc;
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *objects = dsdn_objects_with(s, a->key.public_key);
    for (uint32_t i = 0; i < objects->row_end; i++) {
        if (!dsdn_table_live(objects, i)) continue;
        const struct dsdn_row_object *o = dsdn_object_at(s, i);
        if (!dsdn_equal32(o->owner, a->key.public_key) || memcmp(o->root, rows->prefix, SERIAL_AT) != 0)
            continue;
        if (!ARRAY_ROOM(rows->items, rows->cnt, rows->cap)) return backup_no_memory(error);
        struct found_row *found = &rows->items[rows->cnt++];
        memcpy(found->row.name, o->root, NAME_LEN);
        memcpy(found->row.manifest, o->manifest, PIECE_LEN);
        found->is_deleted = o->deleted;
    }
    if (rows->cnt) qsort(rows->items, rows->cnt, sizeof *rows->items, compare_names);
    return light_check(&a->follower, error);
}

int backup_note_read(struct dsdn *a, struct dsdn_view subject, struct dsdn_text *note,
                     struct dsdn_error *error)
{
    struct rows rows = {.cnt = 0};
    int rc = list_rows(a, subject, &rows, error);
    for (size_t end = rc ? 0 : rows.cnt; end; end--) {
        const uint8_t *last = rows.items[end - 1].row.name;
        size_t cnt = number_at(last, COUNT_AT, INDEX_AT);
        bool is_whole = cnt && cnt <= end && memcmp(rows.items[end - cnt].row.name, last, INDEX_AT) == 0;
        if (!is_whole) continue;
        for (size_t i = end - cnt; i < end; i++) {
            struct note_row *row = &rows.items[i].row;
            client_mask_manifest(&a->key, row->name, row->manifest);
            dsdn_text_put(note, row->manifest, PIECE_LEN);
        }
        break;
    }
    free(rows.items);
    return rc ? rc : dsdn_text_status(note, error);
}

/* ---- writing ---- */

/* The log takes a row only from an owner whose lease is paid. */
static int declare_rows(struct dsdn *a, const struct note_row *rows, uint32_t cnt, struct dsdn_error *error)
{
    const struct dsdn_rent_view view = client_rent_view(a, a->key.public_key);
    const struct dsdn_ev_rent_paid rent = {view.owner,
                                           {0, dsdn_capped_add(dsdn_rent_needed(&view, 0, TRANSIT_S), 1)}};
    struct dsdn_ev_object_declared objects[ROWS_AT_ONCE];
    struct agent_event events[1 + ROWS_AT_ONCE] = {{dsdn_EVENT_rent_paid, &rent}};
    assert(cnt <= ROWS_AT_ONCE);
    for (uint32_t i = 0; i < cnt; i++) {
        objects[i] = (struct dsdn_ev_object_declared){.object = rows[i].name,
                                                      .owner = view.owner,
                                                      .rf = 1,
                                                      .visibility = 1,
                                                      .manifest = rows[i].manifest};
        events[1 + i] = (struct agent_event){dsdn_EVENT_object_declared, &objects[i]};
    }
    return agent_do_all(a, events, 1 + cnt, error);
}

int backup_note_declare_row(struct dsdn *a, const struct note_row *row, struct dsdn_error *error)
{
    return declare_rows(a, row, 1, error);
}

static int declare_version(struct dsdn *a, const struct rows *old, struct dsdn_view note,
                           struct dsdn_error *error)
{
    struct note_row blank = {.name = {0}}, rows[ROWS_AT_ONCE];
    size_t cnt = howmany(note.len, PIECE_LEN);
    size_t serial = old->cnt ? number_at(old->items[old->cnt - 1].row.name, SERIAL_AT, NONCE_AT) : 0;
    int rc = DSDN_OK;
    assert(cnt && cnt <= UINT16_MAX);
    memcpy(blank.name, old->prefix, SERIAL_AT);
    set_number(blank.name, SERIAL_AT, NONCE_AT, serial + 1);
    randombytes_buf(blank.name + NONCE_AT, COUNT_AT - NONCE_AT); /* a mask is never used twice */
    set_number(blank.name, COUNT_AT, INDEX_AT, cnt);
    for (size_t i = 0; i < cnt && !rc; i++) {
        uint32_t filled = (uint32_t)(i % ROWS_AT_ONCE) + 1;
        struct note_row *row = &rows[filled - 1];
        *row = blank;
        set_number(row->name, INDEX_AT, NAME_LEN, i);
        memcpy(row->manifest, note.bytes + i * PIECE_LEN, MIN(PIECE_LEN, note.len - i * PIECE_LEN));
        client_mask_manifest(&a->key, row->name, row->manifest);
        if (filled == ROWS_AT_ONCE || i + 1 == cnt) rc = declare_rows(a, rows, filled, error);
    }
    return rc;
}

static int erase_rows(struct dsdn *a, const struct found_row *rows, size_t cnt, struct dsdn_error *error)
{
    struct dsdn_ev_delete_requested deletions[ROWS_AT_ONCE];
    struct dsdn_ev_row_erased erasures[ROWS_AT_ONCE];
    struct agent_event events[2 * ROWS_AT_ONCE];
    uint32_t event_cnt = 0;
    for (size_t i = 0; i < cnt; i++) {
        deletions[i] = (struct dsdn_ev_delete_requested){.target = rows[i].row.name};
        erasures[i] = (struct dsdn_ev_row_erased){.kind = DSDN_ROW_OBJECT, .key = rows[i].row.name};
        if (!rows[i].is_deleted)
            events[event_cnt++] = (struct agent_event){dsdn_EVENT_delete_requested, &deletions[i]};
        events[event_cnt++] = (struct agent_event){dsdn_EVENT_row_erased, &erasures[i]};
    }
    return agent_do_all(a, events, event_cnt, error);
}

int backup_note_write(struct dsdn *a, struct dsdn_view subject, struct dsdn_view note,
                      struct dsdn_error *error)
{
    struct dsdn_error left = DSDN_ERROR_INIT;
    struct rows old = {.cnt = 0};
    int rc = list_rows(a, subject, &old, error);
    if (!rc) rc = declare_version(a, &old, note, error);
    /* Rows that stay only hold their deposits until the next write. */
    for (size_t i = 0; i < old.cnt && !rc; i += ROWS_AT_ONCE)
        if (erase_rows(a, old.items + i, MIN(ROWS_AT_ONCE, old.cnt - i), &left)) break;
    free(old.items);
    return rc;
}
