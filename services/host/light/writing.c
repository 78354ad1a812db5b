/* writing.c: what a light follower may write, and how it learns the outcomes of its transactions. */
#include "services/host/light/private.h"

#include "services/host/tracker.h"
#include "statemachine/nonces.h"

#include <errno.h>

static struct light *light_of(const struct follower *f)
{
    return f ? f->light : NULL;
}

/* ---- guards ---- */

int light_check(const struct follower *f, struct dsdn_error *error)
{
    const struct light *l = light_of(f);
    if (l && l->view.lost.code && error) *error = l->view.lost;
    return l ? l->view.lost.code : DSDN_OK;
}

int light_check_writing(const struct follower *f, struct dsdn_error *error)
{
    const struct light *l = light_of(f);
    if (!l || l->view.lost.code) return light_check(f, error);
    if (!l->current) return dsdn_fail(error, DSDN_E_AGAIN, "no peer has delivered a signed root yet");
    if (clock_time() < l->root.head.time_ms + LIGHT_STALE_MS) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_AGAIN,
                     "the newest signed root is %llu minutes old, so nothing is written; check this "
                     "machine's clock, or use --full",
                     (unsigned long long)((clock_time() - l->root.head.time_ms) / 60000));
}

bool light_is_consistent(const struct follower *f)
{
    const struct light *l = light_of(f);
    return !l || (!l->view.mixed && !l->view.lost.code);
}

static bool refuses(const struct light *l)
{
    if (!__atomic_load_n(&l->is_lost, __ATOMIC_RELAXED)) return false;
    errno = ECANCELED;
    return true;
}

static ssize_t guarded_pwrite(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    return refuses(self) ? -1 : dsdn_io_system.pwrite(NULL, fd, bytes, len, offset);
}

static int guarded_ftruncate(void *self, int fd, uint64_t len)
{
    return refuses(self) ? -1 : dsdn_io_system.ftruncate(NULL, fd, len);
}

static int guarded_rename(void *self, const char *from, const char *to)
{
    return refuses(self) ? -1 : dsdn_io_system.rename(NULL, from, to);
}

static int guarded_unlink(void *self, const char *path)
{
    return refuses(self) ? -1 : dsdn_io_system.unlink(NULL, path);
}

void writing_open_io(struct light *l)
{
    l->io = dsdn_io_system;
    l->io.pwrite = guarded_pwrite;
    l->io.ftruncate = guarded_ftruncate;
    l->io.rename = guarded_rename;
    l->io.unlink = guarded_unlink;
    l->io.self = l;
}

const struct dsdn_io *light_io(const struct follower *f)
{
    return light_of(f) ? &f->light->io : &dsdn_io_system;
}

/* ---- authors ---- */

static uint32_t author_count(const struct light *l)
{
    return l->author_cnt < LIGHT_AUTHORS ? l->author_cnt : LIGHT_AUTHORS;
}

/* The account is looked up too, because the routing of transactions reads it and cannot wait. */
static uint64_t read_highest(const struct light *l, const uint8_t author[32])
{
    const struct dsdn_state *s = light_state(l);
    uint32_t row = dsdn_sys_nonce_find(s, author);
    (void)dsdn_account_find(s, author);
    return row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->highest;
}

static const struct author *keep(struct light *l, const uint8_t key[32])
{
    for (uint32_t i = 0; i < author_count(l); i++)
        if (dsdn_equal32(l->authors[i].key, key)) return &l->authors[i];
    struct author *added = &l->authors[l->author_cnt++ % LIGHT_AUTHORS];
    memcpy(added->key, key, 32);
    added->highest = read_highest(l, key);
    if (l->view.mixed) added->highest = UINT64_MAX;
    return added;
}

void light_keep(const struct follower *f, const uint8_t author[32])
{
    struct light *l = light_of(f) ? f->light : light_aside(f);
    if (l) (void)keep(l, author);
}

/* ---- expected transactions ---- */

static size_t expected_count(const struct light *l)
{
    return l->expected.buffer.len / sizeof(struct expected);
}

static struct expected *expected_at(const struct light *l, size_t i)
{
    return (struct expected *)(void *)l->expected.buffer.bytes + i;
}

static int add_expected(struct light *l, const uint8_t author[32], struct expected e,
                        struct dsdn_error *error)
{
    memcpy(e.author, author, 32);
    return dsdn_buffer_add(&l->expected.buffer, (const uint8_t *)&e, sizeof e, error);
}

int light_expect(const struct follower *f, const struct dsdn_bundle *bundle, uint64_t deadline_ms,
                 struct dsdn_error *error)
{
    struct light *l = light_of(f) ? f->light : light_aside(f); /* it may return before the outcome is known */
    if (!l) return DSDN_OK;
    const uint64_t first_read = keep(l, bundle->author)->highest;
    const bool is_oldest_row = first_read == read_highest(l, bundle->author);
    int rc = light_check_writing(f, error);
    if (!rc && !is_oldest_row && !light_is_consistent(f))
        rc = dsdn_fail(error, DSDN_E_AGAIN,
                       "the state changed while the transaction was made; it was not sent");
    if (rc || tracker_nonce_spent(light_state(l), bundle)) return rc;
    return add_expected(l, bundle->author,
                        (struct expected){.nonce = bundle->nonce, .deadline_ms = deadline_ms}, error);
}

int light_watch(const struct follower *f, const uint8_t author[32], uint64_t deadline_ms,
                struct dsdn_error *error)
{
    light_keep(f, author);
    return light_of(f) ? add_expected(f->light, author,
                                      (struct expected){.any_nonce = true, .deadline_ms = deadline_ms}, error)
                       : DSDN_OK;
}

static bool is_about(const struct expected *e, const struct dsdn_bundle *bundle)
{
    return e->nonce == bundle->nonce && dsdn_equal32(e->author, bundle->author);
}

bool light_missed(const struct follower *f, const struct dsdn_bundle *bundle)
{
    const struct light *l = light_of(f);
    for (size_t i = 0; l && i < expected_count(l); i++)
        if (expected_at(l, i)->missed && is_about(expected_at(l, i), bundle)) return true;
    return false;
}

/* ---- outcomes ---- */

struct outcome_question {
    struct light *light;
    const struct rows_signed *root;
    const struct rows_facts *facts;
    struct rows_out *outcomes;
};

static bool is_spent(const struct rows_facts *facts, const struct expected *e)
{
    struct dsdn_sys_row_nonce n;
    return !e->any_nonce && rows_facts_read(facts, dsdn_sys_TABLE_nonce, e->author, &n) &&
           dsdn_nonce_is_spent((struct dsdn_nonces){n.highest, n.window}, e->nonce);
}

static void assume_missed(const struct light *l, const struct rows_facts *facts)
{
    for (size_t i = 0; i < expected_count(l); i++)
        expected_at(l, i)->missed = is_spent(facts, expected_at(l, i));
}

/* A server could show a later copy of a transaction, and leave out the batch that applied it. */
static void note_shown(void *light, const struct dsdn_prepared *batch)
{
    for (uint32_t b = 0; b < batch->bundle_cnt; b++) {
        const struct dsdn_prepared_bundle *shown = &batch->bundles[b];
        const dsdn_outcome first = shown->op_cnt ? batch->outcomes[shown->first_op] : DSDN_OUTCOME_OK;
        for (size_t i = 0;
             first != DSDN_OUTCOME_DUPLICATE && first != DSDN_OUTCOME_STALE && i < expected_count(light); i++)
            if (is_about(expected_at(light, i), &shown->bundle)) expected_at(light, i)->missed = false;
    }
}

static int check_outcomes(void *user, struct dsdn_view answer, struct dsdn_error *error)
{
    const struct outcome_question *q = user;
    assume_missed(q->light, q->facts);
    int rc = rows_outcomes_each(&q->root->head, answer, note_shown, q->light, error);
    for (size_t i = 0; !rc && i < expected_count(q->light); i++)
        if (expected_at(q->light, i)->missed)
            rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the batch that used a nonce is missing");
    if (!rc) rows_put(q->outcomes, answer.bytes, answer.len);
    return rc ? rc : rows_status(q->outcomes, error);
}

static bool is_awaited(const struct light *l, const uint8_t author[32])
{
    for (size_t i = 0; i < expected_count(l); i++)
        if (dsdn_equal32(expected_at(l, i)->author, author)) return true;
    return false;
}

static int fetch_outcomes(struct outcome_question *q, struct dsdn_error *error)
{
    const struct light *l = q->light;
    uint8_t details[8 + 4 + 32 * LIGHT_AUTHORS], *authors = details + 8 + 4, *end = authors;
    for (uint32_t i = 0; i < author_count(l); i++)
        if (is_awaited(l, l->authors[i].key)) bytes_put(&end, l->authors[i].key, 32);
    dsdn_store64(details, l->root.head.sequence < q->root->head.sequence ? l->root.head.sequence
                                                                         : l->root.finality.settled);
    dsdn_store32(details + 8, (uint32_t)(end - authors));
    int rc = rows_facts_ask(q->facts, ROWS_OUTCOMES, (struct dsdn_view){details, (size_t)(end - details)},
                            check_outcomes, q, error);
    if (rc) assume_missed(l, q->facts);
    /* Without a server that still has those batches, waiting would not help. */
    return rc == DSDN_E_INCOMPLETE || rc == DSDN_E_TOO_LARGE ? DSDN_OK : rc;
}

/* Trackers have turned since the last root, and have ended what was decided or overdue then. */
static void drop_ended(struct light *l)
{
    size_t kept = 0;
    for (size_t i = 0; i < expected_count(l); i++)
        if (!expected_at(l, i)->ended) *expected_at(l, kept++) = *expected_at(l, i);
    l->expected.buffer.len = kept * sizeof(struct expected);
}

void writing_follow_log(struct light *l)
{
    for (size_t i = 0; i < expected_count(l); i++) {
        struct expected *e = expected_at(l, i);
        const struct dsdn_bundle bundle = {.author = e->author, .nonce = e->nonce};
        e->ended = clock_ticks() > e->deadline_ms || (!e->any_nonce && tracker_nonce_spent(follower_state(l->follower), &bundle));
    }
    drop_ended(l);
}

int writing_prepare(struct light *l, const struct rows_signed *root, struct rows_facts *facts,
                    struct rows_out *outcomes, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < author_count(l); i++) {
        rows_facts_want(facts, dsdn_sys_TABLE_nonce, l->authors[i].key);
        rows_facts_want(facts, dsdn_TABLE_account, l->authors[i].key);
    }
    drop_ended(l);
    int rc = rows_view_prepare(&l->view, facts, error);
    return rc || !expected_count(l)
               ? rc
               : fetch_outcomes(&(struct outcome_question){l, root, facts, outcomes}, error);
}

static void report_batch(void *light, const struct dsdn_prepared *batch)
{
    const struct follower_options *o = &((struct light *)light)->follower->options;
    if (o->applied) o->applied(o->self, NULL, batch);
}

int writing_report(struct light *l, struct dsdn_view outcomes, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < author_count(l); i++) l->authors[i].highest = read_highest(l, l->authors[i].key);
    for (size_t i = 0; i < expected_count(l); i++) {
        struct expected *e = expected_at(l, i);
        e->ended = is_spent(l->view.facts, e) || clock_ticks() > e->deadline_ms;
    }
    return rows_outcomes_each(&l->root.head, outcomes, report_batch, l, error);
}
