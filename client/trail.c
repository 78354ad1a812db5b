#include "client/trail.h"

#include "client/agent.h"
#include "client/describe.h"
#include "client/light.h"
#include "log/typed.h"
#include "statemachine/system.h"

#include <inttypes.h>
#include <stdlib.h>

enum { COMMAND_MAX = 8 * LOG_COPY_PATH };

static const char *const finalities[] = {"provisional", "included", "settled"};

/* ---- recording ---- */

/* A batch that is applied replaces those from its sequence on, which were rolled back. */
static void drop_replaced(struct trail *trail, const struct dsdn_batch *batch)
{
    while (trail->transaction_cnt) {
        const struct trail_batch *last = &trail->transactions[trail->transaction_cnt - 1].batch;
        if (last->sequence < batch->header.sequence || dsdn_equal32(last->hash, batch->hash)) return;
        trail->transaction_cnt--;
    }
}

void client_trail_add_batch(struct trail *trail, const struct dsdn_prepared *batch, const uint8_t *author)
{
    const struct dsdn_header *h = &batch->batch.header;
    if (!trail) return;
    drop_replaced(trail, &batch->batch);
    for (uint32_t i = 0; author && i < batch->bundle_cnt; i++) {
        const struct dsdn_prepared_bundle *b = &batch->bundles[i];
        if (!dsdn_equal32(b->bundle.author, author)) continue;
        if (trail->transaction_cnt == TRAIL_TRANSACTIONS) {
            trail->omitted++;
            continue;
        }
        struct trail_transaction *x = &trail->transactions[trail->transaction_cnt++];
        *x = (struct trail_transaction){
            .batch = {.sequence = h->sequence, .time_ms = h->time_ms, .origin_height = h->origin.height}, .nonce = b->bundle.nonce, .event_cnt = b->op_cnt};
        memcpy(x->batch.hash, batch->batch.hash, 32);
        memcpy(x->author, author, 32);
        for (uint32_t op = 0; op < b->op_cnt; op++) x->rejected_cnt += batch->outcomes[b->first_op + op] != DSDN_OUTCOME_OK;
    }
}

void client_trail_add_subject(struct trail *trail, const char *table, const uint8_t key[32])
{
    for (uint32_t i = 0; i < trail->subject_cnt; i++)
        if (!strcmp(trail->subjects[i].table, table) && dsdn_equal32(trail->subjects[i].key, key)) return;
    if (trail->subject_cnt == TRAIL_SUBJECTS) {
        trail->omitted++;
        return;
    }
    trail->subjects[trail->subject_cnt].table = table;
    memcpy(trail->subjects[trail->subject_cnt++].key, key, 32);
}

static void locate(const struct follower *f, struct trail_batch *b)
{
    struct dsdn_index *index = f->light ? NULL : dsdn_store_index(dsdn_follow_store(f->follow));
    struct dsdn_follow_status status;
    size_t cnt = 0;
    follower_status(f, &status);
    b->finality = b->sequence < status.settled ? TRAIL_SETTLED : b->sequence < status.included ? TRAIL_INCLUDED : TRAIL_PROVISIONAL;
    b->is_placed = index && !dsdn_index_references(index, b->sequence, &b->place, 1, &cnt, NULL) && cnt;
}

void client_trail_finish(struct trail *trail, struct dsdn *client, bool with_root)
{
    struct dsdn_roots roots;
    if (!client || !client->connected) return;
    bool full = !client->follower.light;
    const struct dsdn_sys_row_head *head = dsdn_head(follower_state(&client->follower));
    if (!head->sequence) return;
    trail->has_log = true;
    trail->head = (struct trail_batch){.sequence = head->sequence - 1, .time_ms = head->time_ms, .origin_height = head->origin_height};
    memcpy(trail->head.hash, head->batch_hash, 32);
    memcpy(trail->genesis, head->genesis, 32);
    if (full && !realpath(client->copy.dir, trail->dir)) memcpy(trail->dir, client->copy.dir, sizeof trail->dir);
    locate(&client->follower, &trail->head);
    for (uint32_t i = 0; i < trail->transaction_cnt; i++) locate(&client->follower, &trail->transactions[i].batch);
    trail->has_root = with_root && (!full || !dsdn_engine_root(dsdn_follow_engine(client->follower.follow), 1, &roots, NULL));
    if (trail->has_root) memcpy(trail->root, full ? roots.state : light_root(client->follower.light), 32);
}

/* ---- the commands that check it ---- */

static void begin_command(struct dsdn_text *command, const struct trail *trail, const char *action)
{
    dsdn_text_clear(command);
    dsdn_text_format(command, "dsdn-replay %s '", action);
    for (const char *c = trail->dir; *c; c++) dsdn_text_put(command, *c == '\'' ? "'\\''" : c, *c == '\'' ? 4 : 1);
    dsdn_text_format(command, "/log'");
}

/* Command `number`: the replay of the log, then the history of each subject.  False: there are fewer. */
static bool write_command(struct dsdn_text *command, const struct trail *trail, uint32_t number)
{
    char hex[65];
    if (!trail->has_log || !*trail->dir || number > trail->subject_cnt) return false;
    dsdn_hex_encode(number ? trail->subjects[number - 1].key : trail->root, 32, hex);
    begin_command(command, trail, number ? "why" : "--verify");
    if (number) {
        dsdn_text_format(command, " --table %s --key %s", trail->subjects[number - 1].table, hex);
    } else {
        dsdn_text_format(command, " --to seq:%" PRIu64, trail->head.sequence);
        if (trail->has_root) dsdn_text_format(command, " --expect-root %s", hex);
    }
    dsdn_text_format(command, " --require authorised"); /* the copy need not have Celestia's proofs */
    return !command->failed;
}

/* ---- JSON ---- */

static void put_batch(struct dsdn_text *t, const struct trail_batch *b)
{
    dsdn_text_key(t, "batch");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "sequence", b->sequence);
    client_describe_id(t, "hash", b->hash);
    client_describe_time(t, "time_ms", b->time_ms);
    dsdn_text_member_string(t, "finality", finalities[b->finality]);
    dsdn_text_member_u64(t, "da_origin", b->origin_height);
    if (b->is_placed) {
        dsdn_text_member_u64(t, "da_source", b->place.source);
        dsdn_text_member_u64(t, "da_height", b->place.height);
        client_describe_id(t, "da_commitment", b->place.commitment);
    }
    dsdn_text_close(t, '}');
}

static void put_proofs(struct dsdn_text *t, const struct trail *trail)
{
    struct dsdn_text command;
    client_describe_id(t, "state_root", trail->has_root ? trail->root : NULL);
    dsdn_text_key(t, "transactions");
    dsdn_text_open(t, '[');
    for (const struct trail_transaction *x = trail->transactions; x < trail->transactions + trail->transaction_cnt; x++) {
        dsdn_text_open(t, '{');
        client_describe_id(t, "author", x->author);
        dsdn_text_member_decimal(t, "nonce", x->nonce);
        dsdn_text_member_u64(t, "events", x->event_cnt);
        dsdn_text_member_u64(t, "rejected_events", x->rejected_cnt);
        put_batch(t, &x->batch);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "commands");
    dsdn_text_open(t, '[');
    dsdn_text_init(&command, COMMAND_MAX, 0);
    for (uint32_t i = 0; write_command(&command, trail, i); i++) dsdn_text_string(t, command.bytes);
    dsdn_text_free(&command);
    dsdn_text_close(t, ']');
}

void client_trail_describe(const struct trail *trail, unsigned level, struct dsdn_text *t)
{
    if (level < TRAIL_REFERENCES || !trail->has_log) return;
    client_describe_id(t, "genesis", trail->genesis);
    put_batch(t, &trail->head);
    dsdn_text_key(t, "subjects");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < trail->subject_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "table", trail->subjects[i].table);
        client_describe_id(t, "key", trail->subjects[i].key);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    if (level >= TRAIL_PROOFS) put_proofs(t, trail);
    if (trail->omitted) dsdn_text_member_u64(t, "omitted", trail->omitted);
}

/* ---- text ---- */

static const char *hex_of(const uint8_t bytes[32], char out[65])
{
    dsdn_hex_encode(bytes, 32, out);
    return out;
}

static void print_batch(const struct report *r, const struct trail_batch *b, const char *indent)
{
    char hex[65];
    report_line(r, "%sbatch: %" PRIu64 " %s (%s)", indent, b->sequence, hex_of(b->hash, hex), finalities[b->finality]);
    if (b->is_placed)
        report_line(r, TR(r, "%sDA: height %llu, commitment %s"), indent, (unsigned long long)b->place.height, hex_of(b->place.commitment, hex));
    else
        report_line(r, TR(r, "%sDA: after height %llu"), indent, (unsigned long long)b->origin_height);
}

static void print_proofs(const struct report *r, const struct trail *trail)
{
    struct dsdn_text command;
    char hex[65];
    if (trail->has_root) report_line(r, TR(r, "state root: %s"), hex_of(trail->root, hex));
    for (const struct trail_transaction *x = trail->transactions; x < trail->transactions + trail->transaction_cnt; x++) {
        report_line(r, TR(r, "transaction: nonce %llu of %s, %s, %u rejected"), (unsigned long long)x->nonce, hex_of(x->author, hex),
                    TR_COUNTED(r, x->event_cnt, "event", "events"), x->rejected_cnt);
        print_batch(r, &x->batch, "  ");
    }
    dsdn_text_init(&command, COMMAND_MAX, 0);
    for (uint32_t i = 0; write_command(&command, trail, i); i++)
        report_line(r, TR(r, "check: %.*s"), (int)dsdn_shown(command.bytes, command.len), command.bytes);
    dsdn_text_free(&command);
}

void client_trail_print(const struct trail *trail, unsigned level, FILE *out, report_words *words)
{
    const struct report *r = &(struct report){.out = out, .words = words};
    char hex[65];
    if (level < TRAIL_REFERENCES || !trail->has_log) return;
    for (uint32_t i = 0; i < trail->subject_cnt; i++) report_line(r, "%s: %s", trail->subjects[i].table, hex_of(trail->subjects[i].key, hex));
    report_line(r, "genesis: %s", hex_of(trail->genesis, hex));
    print_batch(r, &trail->head, "");
    if (level >= TRAIL_PROOFS) print_proofs(r, trail);
    if (trail->omitted) report_line(r, TR(r, "not shown: %llu more"), (unsigned long long)trail->omitted);
}
