/* What the engine hashes (formats/state.md): transcript, event ids, roots, row changes, all computed again
 * here with OpenSSL. */
#include "tests/support/probe_log.h"

#include "log/hash.h"
#include "log/random_event.h"
#include "roles/dsdn.h"
#include "roles/neutral/neutral.h"
#include "statemachine/tree.h"

/* T = H("dsdn/outcomes/1", T_prev || batch_hash || {ordinal u64, outcome u8, code u16} of every event that is
 * not OK). */
static void test_transcript(void **state)
{
    (void)state;
    uint8_t expected[32], got[32], prev[32];
    struct log l;
    struct dsdn_sign_key author = key_of(1);
    log_open(&l, &plain);
    memcpy(prev, l.genesis.hash, 32);
    assert_memory_equal(dsdn_head(log_state(&l))->transcript, prev, 32);
    for (uint64_t batch = 0; batch < 3; batch++) {
        uint64_t base = dsdn_head(log_state(&l))->event_count;
        if (batch < 2) {
            authority(&l);
            mark_set(&l, 1, batch + 1); /* OK */
            mark_set(&l, 1, batch + 1); /* NO_EFFECT */
            mark_set(&l, 2, 13);        /* PRECONDITION 13 */
            mark_claimed(&l, 3, 3);     /* NOT_AUTHORISED */
            log_end(&l);
            claim(&l, DSDN_BUNDLE_POOL, &author, 5, 0, 40 + batch); /* OK, then DUPLICATE */
        }
        log_apply(&l);
        struct evp h = evp_tagged("dsdn/outcomes/1");
        evp_put(&h, prev, 32);
        evp_put(&h, l.prepared.batch.hash, 32);
        if (batch < 2) {
            evp_number(&h, base + 1, 8), evp_number(&h, DSDN_OUTCOME_NO_EFFECT, 1), evp_number(&h, 0, 2);
            evp_number(&h, base + 2, 8), evp_number(&h, DSDN_OUTCOME_PRECONDITION, 1), evp_number(&h, 13, 2);
            evp_number(&h, base + 3, 8), evp_number(&h, DSDN_OUTCOME_NOT_AUTHORISED, 1), evp_number(&h, 0, 2);
        }
        if (batch == 1)
            evp_number(&h, base + 4, 8), evp_number(&h, DSDN_OUTCOME_DUPLICATE, 1), evp_number(&h, 0, 2);
        evp_end(&h, expected);
        memcpy(got, dsdn_head(log_state(&l))->transcript, 32);
        assert_memory_equal(got, expected, 32);
        memcpy(prev, got, 32);
    }
    /* And the counters of outcomes. */
    static const struct {
        uint8_t key[3];
        uint64_t count;
    } counts[] = {{{DSDN_OUTCOME_OK, 0, 0}, 3},
                  {{DSDN_OUTCOME_NO_EFFECT, 0, 0}, 2},
                  {{DSDN_OUTCOME_PRECONDITION, 0, 13}, 2},
                  {{DSDN_OUTCOME_NOT_AUTHORISED, 0, 0}, 2},
                  {{DSDN_OUTCOME_DUPLICATE, 0, 0}, 1}};
    const struct dsdn_state *s = log_state(&l);
    assert_int_equal(s->tables[dsdn_sys_TABLE_outcome_count].live_cnt, sizeof counts / sizeof *counts);
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        uint32_t row = dsdn_sys_outcome_count_find(s, counts[i].key);
        assert_int_not_equal(row, DSDN_NO_ROW);
        assert_int_equal(dsdn_sys_outcome_count_at(s, row)->count, counts[i].count);
    }
    log_close(&l);
}

static void test_event_ids(void **state)
{
    (void)state;
    uint8_t sum[32] = {0}, id[32], got[32], message[32];
    struct log l;
    struct dsdn_sign_key author = key_of(1);
    log_open(&l, &plain);
    claim(&l, DSDN_BUNDLE_POOL, &author, 3, 4444, 1);
    authority(&l);
    for (uint8_t i = 0; i < 70; i++) mark_set(&l, i, 1);
    log_end(&l);
    log_bundle(&l, DSDN_BUNDLE_POOL, &author, 4, 0);
    for (uint8_t i = 0; i < 3; i++) mark_claimed(&l, i, 2);
    log_end(&l);
    log_prepare(&l);
    struct dsdn_prepared *p = &l.prepared;
    log_must(&l, dsdn_prepare_hashes(&p, 1, DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS, &l.error));
    log_must(&l, dsdn_prepare_signatures(p, true, 0, p->bundle_cnt, NULL, &l.error));
    uint32_t op = 0;
    for (uint32_t b = 0; b < p->bundle_cnt; b++) {
        const struct dsdn_bundle *bundle = &p->bundles[b].bundle;
        struct evp h = evp_tagged("dsdn/bundle/1");
        evp_put(&h, l.genesis.hash, 32);
        evp_number(&h, 1, 1);
        evp_put(&h, bundle->author, 32);
        evp_number(&h, bundle->nonce, 8);
        evp_number(&h, bundle->valid_until, 8);
        evp_number(&h, bundle->event_count, 2);
        evp_number(&h, bundle->events_len, 4);
        evp_put(&h, bundle->events, bundle->events_len);
        evp_end(&h, message);
        for (uint32_t i = 0; i < bundle->event_count; i++, op++) {
            uint32_t at_bundle, at_index;
            h = evp_tagged("dsdn/evid/1");
            evp_put(&h, b == 1 ? p->batch.hash : message, 32);
            if (b == 1) evp_number(&h, b, 4);
            evp_number(&h, i, 4);
            evp_end(&h, id);
            dsdn_prepared_event_id(p, op, got);
            assert_memory_equal(got, id, 32);
            dsdn_prepared_position(p, op, &at_bundle, &at_index);
            assert_int_equal(at_bundle, b);
            assert_int_equal(at_index, i);
            for (int k = 0; k < 32; k++) sum[k] ^= id[k];
        }
    }
    assert_int_equal(op, p->op_cnt);
    assert_memory_equal(p->event_id_sum, sum, 32);

    /* A bit inside the first payload: canonical still, but not what was signed. */
    l.batch[DSDN_BATCH_FIXED_LEN + DSDN_BUNDLE_LEN + 10] ^= 1;
    log_must(&l, dsdn_prepare(p, l.catalogue, dsdn_engine_seed(l.engine), l.batch, l.batch_len, &l.error));
    assert_int_equal(dsdn_prepare_hashes(&p, 1, DSDN_CHECK_BODY, &l.error), DSDN_E_BODY_HASH);
    log_must(&l, dsdn_prepare_hashes(&p, 1, DSDN_CHECK_SIGNATURES, &l.error));
    log_must(&l, dsdn_prepare_signatures(p, true, 1, p->bundle_cnt, NULL, &l.error));
    assert_int_equal(dsdn_prepare_signatures(p, false, 0, p->bundle_cnt, NULL, &l.error), DSDN_E_SIGNATURE);
    assert_int_equal(l.error.bundle, 0);
    log_close(&l);
}

/* A log with rows in several tables, some of them changed and erased again. */
static void fill(struct log *l, unsigned batches)
{
    struct dsdn_sign_key author = key_of(1);
    for (unsigned b = 0; b < batches; b++) {
        authority(l);
        for (uint8_t i = 0; i < 40; i++) mark_set(l, (uint8_t)(i + b * 7), i + b);
        arm(l, DSDN_CLOCK_TIME, 5000 + b, PROBE_KIND_TRACE, b);
        arm(l, DSDN_CLOCK_TIME, 1500, PROBE_KIND_CASCADE, b);
        for (uint8_t i = 0; i < 5; i++)
            log_event(l, probe_EVENT_mark_erased, 1,
                      &(struct probe_ev_mark_erased){id_of((uint8_t)(i * 3 + b * 11))});
        log_end(l);
        claim(l, DSDN_BUNDLE_POOL, &author, b, 0, 250 + b);
        l->next.time_ms += 300;
        log_apply(l);
    }
}

/* Roots by their definition.  Form 2 has only what has rows. */
static void root_of_form(unsigned form)
{
    struct dsdn_catalogue catalogue = probe_catalogue;
    catalogue.version = DSDN_PROTOCOL(2, 0, 0);
    uint8_t leaves[4096 * 64], table_root[32], role_root[32], state_root[32];
    struct dsdn_roots roots;
    struct log l;
    log_open(&l, &(struct log_options){.catalogue = &catalogue, .version = (uint8_t)form, .members = 3});
    for (int round = 0; round < 3; round++) {
        fill(&l, 3);
        log_must(&l, dsdn_engine_root(l.engine, 1, &roots, &l.error));
        struct snapshot rows = snapshot_take(log_state(&l)); /* by table id */
        uint32_t table_cnt, role_cnt = 0;
        const struct dsdn_table_desc *const *tables = dsdn_engine_tables(l.engine, &table_cnt);
        struct evp all = evp_tagged(form == 1 ? "dsdn/state/1" : "dsdn/state/2");
        for (uint32_t role = 0; role <= UINT16_MAX; role++) {
            bool any = false;
            struct evp h = evp_tagged(form == 1 ? "dsdn/role/1" : "dsdn/role/2");
            for (uint32_t id = 0; id <= 0x1E03; id++) {
                uint32_t t = 0, cnt = 0;
                while (t < table_cnt && (tables[t]->id != id || tables[t]->role != role)) t++;
                if (t == table_cnt || (form == 2 && !log_state(&l)->tables[t].live_cnt)) continue;
                if (form == 1 && role == 0 && id > 14) continue; /* its list is closed */
                any = true;
                for (size_t i = 0; i < rows.cnt; i++) {
                    if (rows.rows[i].table != id) continue;
                    memcpy(leaves + 64 * cnt, rows.rows[i].kh, 32);
                    memcpy(leaves + 64 * cnt++ + 32, rows.rows[i].vh, 32);
                }
                dsdn_tree_reference(leaves, cnt, table_root);
                assert_memory_equal(table_root, roots.tables[t], 32);
                evp_number(&h, id, 2);
                evp_put(&h, table_root, 32);
            }
            evp_end(&h, role_root);
            if (role > 5) break; /* the probe has none above */
            if (!any) continue;
            assert_int_equal(roots.roles[role_cnt].role, role);
            assert_memory_equal(roots.roles[role_cnt].root, role_root, 32);
            role_cnt++;
            evp_number(&all, role, 2);
            evp_put(&all, role_root, 32);
        }
        evp_end(&all, state_root);
        assert_int_equal(role_cnt, form == 1 ? 3 : 2); /* role `early` has no rows */
        assert_int_equal(roots.role_cnt, role_cnt);
        assert_memory_equal(roots.state, state_root, 32);
        snapshot_free(&rows);
    }
    log_close(&l);
}

static void test_root(void **state)
{
    (void)state;
    root_of_form(1);
    root_of_form(2);
}

/* The encoding of one row, by hand: the root must not be right for wrong bytes. */
static void test_row_bytes(void **state)
{
    (void)state;
    uint8_t expected[32], kh[32], vh[32];
    struct dsdn_roots roots;
    struct log l;
    log_open(&l, &plain);
    authority(&l);
    mark_set(&l, 9, 0x0102030405060708);
    log_end(&l);
    log_apply(&l);
    log_must(&l, dsdn_engine_root(l.engine, 1, &roots, &l.error));
    struct evp h = evp_plain();
    evp_put(&h, id_of(9), 32);
    evp_end(&h, kh);
    h = evp_plain();
    evp_number(&h, 3, 1);
    evp_number(&h, 0x0102030405060708, 8);
    evp_put(&h, (uint8_t[32]){0}, 32); /* author */
    evp_number(&h, 0, 8);              /* ordinal */
    evp_end(&h, vh);
    h = evp_plain();
    evp_number(&h, 0, 1);
    evp_put(&h, kh, 32);
    evp_put(&h, vh, 32);
    evp_end(&h, expected);
    assert_memory_equal(roots.tables[probe_TABLE_mark], expected, 32); /* one leaf is the root */
    log_close(&l);
}

static void put_change(struct evp *h, const struct row_hashes *old, const struct row_hashes *new)
{
    static const uint8_t absent[32];
    evp_number(h, old ? old->table : new->table, 2);
    evp_put(h, old ? old->kh : new->kh, 32);
    evp_put(h, old ? old->vh : absent, 32);
    evp_put(h, new ? new->vh : absent, 32);
}

/* H("dsdn/changes/1", every changed row in order of (table id, key hash)), from all rows before and after. */
static void changes(const struct snapshot *a, const struct snapshot *b, uint8_t out[32])
{
    struct evp h = evp_tagged("dsdn/changes/1");
    for (size_t i = 0, k = 0; i < a->cnt || k < b->cnt;) {
        const struct row_hashes *x = i < a->cnt ? &a->rows[i] : NULL, *y = k < b->cnt ? &b->rows[k] : NULL;
        int order = !x ? 1 : !y ? -1 : row_order(x, y);
        if (order < 0)
            put_change(&h, x, NULL);
        else if (order > 0)
            put_change(&h, NULL, y);
        else if (memcmp(x->vh, y->vh, 32) != 0)
            put_change(&h, x, y);
        i += order <= 0;
        k += order >= 0;
    }
    evp_end(&h, out);
}

static void test_fingerprint(void **state)
{
    (void)state;
    uint8_t expected[32], got[32];
    struct log l;
    log_open(&l, &(struct log_options){.catalogue = &probe_catalogue, .engine = {.fingerprint = true}});
    for (int i = 0; i < 8; i++) {
        struct snapshot before = snapshot_take(log_state(&l));
        if (i == 5)
            log_apply(&l); /* an empty batch changes the head and nothing else */
        else if (i == 6) { /* a row is made, changed and erased; another erased and made again as it was */
            authority(&l);
            mark_set(&l, 255, 1);
            mark_set(&l, 255, 2);
            log_event(&l, probe_EVENT_mark_erased, 1, &(struct probe_ev_mark_erased){id_of(255)});
            log_end(&l);
            log_apply(&l);
        } else
            fill(&l, 1);
        struct snapshot after = snapshot_take(log_state(&l));
        changes(&before, &after, expected);
        assert_int_equal(dsdn_engine_fingerprint(l.engine, got, NULL), 0);
        assert_memory_equal(got, expected, 32);
        snapshot_free(&before);
        snapshot_free(&after);
    }
    log_close(&l);
}

static bool listed(const struct log *l, const struct row_hashes *row)
{
    const struct dsdn_old_value *rows;
    uint32_t cnt;
    assert_int_equal(dsdn_engine_changes(l->engine, &rows, &cnt, NULL), 0);
    for (uint32_t i = 0; i < cnt; i++) {
        const struct dsdn_table_desc *desc = log_state(l)->tables[rows[i].table].desc;
        uint8_t hash[32];
        dsdn_sha256(rows[i].key, desc->key_len, hash);
        if (desc->id == row->table && memcmp(hash, row->kh, 32) == 0) return true;
    }
    return false;
}

/* Whoever looks up what is listed has every row that is another one, or gone; with and without hashes, and
 * with roots in between. */
static void test_changes(void **state)
{
    (void)state;
    for (int hashed = 0; hashed < 2; hashed++) {
        struct log l;
        struct dsdn_roots roots;
        size_t changed = 0;
        log_open(&l, &(struct log_options){.catalogue = &probe_catalogue,
                                           .engine = {.changes = true, .fingerprint = hashed != 0}});
        for (int i = 0; i < 8; i++) {
            struct snapshot a = snapshot_take(log_state(&l));
            fill(&l, 1);
            struct snapshot b = snapshot_take(log_state(&l));
            for (size_t x = 0, y = 0; x < a.cnt || y < b.cnt;) {
                int order = x == a.cnt ? 1 : y == b.cnt ? -1 : row_order(&a.rows[x], &b.rows[y]);
                const struct row_hashes *row = order > 0 ? &b.rows[y] : &a.rows[x];
                if (order || memcmp(a.rows[x].vh, b.rows[y].vh, 32) != 0) {
                    assert_true(listed(&l, row));
                    changed++;
                }
                x += order <= 0;
                y += order >= 0;
            }
            snapshot_free(&a);
            snapshot_free(&b);
            if (i % 2) assert_int_equal(dsdn_engine_root(l.engine, 1, &roots, NULL), 0);
        }
        assert_true(changed > 8);
        log_close(&l);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_transcript), cmocka_unit_test(test_event_ids),   cmocka_unit_test(test_root),
        cmocka_unit_test(test_row_bytes),  cmocka_unit_test(test_fingerprint), cmocka_unit_test(test_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
