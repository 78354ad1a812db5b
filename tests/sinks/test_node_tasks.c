/* How a node reacts to the results of its jobs and transfers.  The test supplies them, so there is no store.
 */
#include "tests/support/node_tasks_rig.h"

#include "roles/protocol.h"

/* ---- proofs ---- */

static void the_only_copy_is_proved_after_temporary_errors(void **unused)
{
    static const int codes[] = {DSDN_E_IO, DSDN_E_NO_SPACE, DSDN_E_NO_MEMORY, DSDN_E_AGAIN};
    (void)unused;
    give(1, DSDN_REPLICA_SUSPECT, 0);
    look();
    for (int i = 0; i < 8; i++) {
        finish(job(WORK_PROVE, 1), codes[i % 4]);
        assert_int_equal(trouble(), codes[i % 4]);
        expect_pause((uint64_t)PAUSE_MS << (i < 6 ? i : 6));
    }
    finish(job(WORK_PROVE, 1), DSDN_OK);
    expect_bundle(1);
}

static void an_upload_that_overtakes_a_job_is_noticed(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_ASSIGNED, 0);
    dsdn_chunk_edit(&s, 0)->open_ms = NOW;
    look();
    struct dsdn_node_job *early = job(WORK_PROVE, 1);
    dsdn_node_stored(node, ID(1));
    finish(early, DSDN_E_NOT_FOUND);
    finish(job(WORK_PROVE, 1), DSDN_E_NOT_FOUND);
    expect_nothing();
    dsdn_node_stored(node, ID(1));
    finish(job(WORK_PROVE, 1), DSDN_OK);
    expect_bundle(1);
}

static void a_failed_claim_reports_only_a_real_loss(void **unused)
{
    static const int codes[] = {DSDN_E_NOT_FOUND, DSDN_E_CHECKSUM, DSDN_E_INCOMPLETE, DSDN_E_IO,
                                DSDN_E_NO_MEMORY};
    (void)unused;
    node->pay.claims[node->pay.claim_cnt++].task.chunk[0] = 1;
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        node->lost_cnt = 0;
        finish(job(WORK_CLAIM, 1), codes[i]);
        assert_int_equal(node->lost_cnt, i < 3);
        assert_int_equal(trouble(), codes[i]);
        expect_nothing();
        dsdn_node_retry(node);
    }
}

static void sixteen_jobs_run_at_once_and_their_proofs_are_gathered(void **unused)
{
    struct dsdn_node_job *jobs[17];
    (void)unused;
    for (uint8_t i = 1; i <= 17; i++) give(i, DSDN_REPLICA_ASSIGNED, 0);
    look();
    for (uint8_t i = 1; i <= 16; i++) jobs[i] = job(WORK_PROVE, i);
    expect_nothing();
    for (int i = 1; i <= 16; i++) finish(jobs[i], DSDN_OK);
    jobs[0] = job(WORK_PROVE, 17);
    expect_pause(1000);
    expect_bundle(16);
    finish(jobs[0], DSDN_OK);
    expect_pause(20000);
    expect_bundle(16);
}

static void a_rejected_proof_is_repeated_at_once_only_the_first_time(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_ASSIGNED, 0);
    look();
    for (uint64_t nonce = 1; nonce <= 2; nonce++) {
        finish(job(WORK_PROVE, 1), DSDN_OK);
        assert_int_equal(expect_bundle(1).nonce, nonce);
        use_nonce(nonce);
        assert_int_equal(trouble(), DSDN_E_AUTHORITY);
    }
    expect_pause(2ull * PAUSE_MS);
}

static void each_expired_transaction_doubles_the_validity_of_the_next(void **unused)
{
    static const uint64_t minutes[] = {10, 20, 40, 80, 160, 160};
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(&s, 0);
    struct dsdn_node_counts counts;
    (void)unused;
    head->time_ms = NOW;
    dsdn_node_evidence(node, ID(1), ID(2), 32);
    for (size_t i = 0; i < sizeof minutes / sizeof *minutes; i++) {
        uint64_t until_ms = expect_bundle(1).valid_until;
        assert_int_equal(until_ms, head->time_ms + minutes[i] * 60000);
        head->time_ms = until_ms;
        look();
        expect_nothing();
        head->time_ms++;
        look();
    }
    expect_bundle(1);
    dsdn_node_counts(node, &counts);
    assert_true(counts.left_out && counts.bundles == 7);
    use_nonce(1);
    dsdn_node_counts(node, &counts);
    assert_false(counts.left_out);
    expect_nothing();
}

/* ---- fetches ---- */

static void the_rarest_chunks_are_fetched_first_from_the_named_source(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_ASSIGNED, 3);
    give(2, DSDN_REPLICA_ASSIGNED, 2)->heal_from = 2;
    give(3, DSDN_REPLICA_ASSIGNED, 1);
    find_missing(3);
    begin_fetch(3);
    begin_fetch(2);
    assert_int_equal(out.source_cnt, 2);
    for (uint32_t i = 0; i < 2; i++) assert_memory_equal(out.sources[i], dsdn_node_at(&s, 2 - i)->id, 32);
    expect_nothing();
    dsdn_node_fetched(node, ID(3), DSDN_E_IO, NULL, view.now_ms);
    begin_fetch(1);
}

static void a_full_disk_pauses_every_fetch(void **unused)
{
    (void)unused;
    dsdn_sys_head_edit(&s, 0)->version = DSDN_PROTOCOL(6, 0, 0); /* an outdated network, where it cannot decline */
    for (uint8_t i = 1; i <= 2; i++) give(i, DSDN_REPLICA_ASSIGNED, i);
    find_missing(2);
    finish(job(WORK_RESERVE, 1), DSDN_E_NO_SPACE);
    expect_pause(PAUSE_MS);
    finish(job(WORK_RESERVE, 1), DSDN_E_NO_SPACE);
    expect_pause(PAUSE_MS);
    finish(job(WORK_RESERVE, 2), DSDN_E_NO_SPACE);
    dsdn_node_retry(node);
    begin_fetch(1);
}

static void a_fetch_ends_when_its_leaves_are_written(void **unused)
{
    struct dsdn_node_counts counts;
    (void)unused;
    give(1, DSDN_REPLICA_ASSIGNED, 1);
    find_missing(1);
    for (int fails = 1; fails >= 0; fails--) {
        begin_fetch(1);
        struct dsdn_node_job *leaf = dsdn_node_leaf(node, ID(1), 0, key.public_key, 32);
        dsdn_node_fetched(node, ID(1), DSDN_OK, NULL, view.now_ms);
        assert_null(dsdn_node_leaf(node, ID(1), 0, key.public_key, 32));
        expect_nothing();
        finish(leaf, fails ? DSDN_E_IO : DSDN_OK);
        if (fails) expect_pause(PAUSE_MS);
    }
    finish(job(WORK_PROVE, 1), DSDN_OK);
    expect_bundle(1);
    dsdn_node_counts(node, &counts);
    assert_true(counts.fetched == 1 && counts.fetched_bytes == 32 && counts.proofs == 1 && !counts.fetching);
}

static void a_rollback_during_a_reservation_starts_one_transfer(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_ASSIGNED, 1);
    find_missing(1);
    struct dsdn_node_job *slow = job(WORK_RESERVE, 1);
    set_deleted(true);
    expect_nothing();
    set_deleted(false);
    find_missing(1);
    begin_fetch(1);
    finish(slow, DSDN_OK);
    expect_nothing();
    set_deleted(true);
    expect(DSDN_NODE_STOP);
    expect_nothing();
}

/* ---- stored replicas ---- */

static void a_file_is_purged_once_its_deletion_is_settled(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_LIVE, 0);
    set_deleted(true);
    expect_nothing();
    view.rollbacks = view.settled = 1; /* the deletion is in the second batch now */
    set_deleted(true);
    expect_nothing();
    view.settled = 2;
    look();
    finish(job(WORK_PURGE, 1), DSDN_E_IO);
    expect_pause(PAUSE_MS);
    finish(job(WORK_PURGE, 1), DSDN_OK);
    expect_bundle(1);
    assert_int_equal(trouble(), DSDN_OK);
}

static void every_file_is_looked_for_each_hour(void **unused)
{
    (void)unused;
    for (uint32_t i = 1; i <= 300; i++) {
        const uint8_t id[32] = {(uint8_t)i, (uint8_t)(i >> 8)};
        world_replica(&s, world_chunk(&s, ID(1), id, 1), ME, DSDN_REPLICA_LIVE);
    }
    for (int round = 0; round < 2; round++, view.now_ms++) {
        look();
        struct dsdn_node_job *check = job(WORK_CHECK, 0);
        assert_true(check->len == 300 && check->lists == !round);
        check->len = 0;
        finish(check, DSDN_OK);
        assert_false(dsdn_node_stale(node));
        view.now_ms += HOUR_MS - 1;
        look();
        expect_nothing();
    }
}

/* ---- lost files ---- */

static struct dsdn_node_counts counted(void)
{
    struct dsdn_node_counts counts;
    dsdn_node_counts(node, &counts);
    return counts;
}

static void a_lost_file_is_fetched_even_if_its_report_is_rejected(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_LIVE, 1);
    find_lost(true);
    begin_fetch(1);
    expect_bundle(1);
    assert_true(counted().reports == 1 && counted().wanted == 1 && counted().fetching == 1 &&
                !counted().held);
    dsdn_node_fetched(node, ID(1), DSDN_E_IO, NULL, view.now_ms);
    assert_int_equal(trouble(), DSDN_OK);
    use_nonce(1);
    expect_pause(PAUSE_MS);
    begin_fetch(1);
    dsdn_node_fetched(node, ID(1), DSDN_OK, NULL, view.now_ms);
    finish(job(WORK_PROVE, 1), DSDN_OK);
    expect_nothing();
    assert_int_equal(counted().wanted, 0);
    look();
    assert_true(counted().held == 1 && counted().fetched == 1);
}

static void losses_beyond_4096_wait_and_are_counted(void **unused)
{
    enum { FILES = 4200 };
    (void)unused;
    for (uint32_t i = 1; i <= FILES; i++) {
        const uint8_t id[32] = {(uint8_t)i, (uint8_t)(i >> 8)};
        world_replica(&s, world_chunk(&s, id, id, 1), ME, DSDN_REPLICA_LIVE);
    }
    look();
    assert_false(counted().checked);
    finish(job(WORK_CHECK, 0), DSDN_OK);
    assert_true(counted().checked && counted().missing == FILES && counted().vanished == FILES);
    for (int again = 0; again < 2; again++) {
        look(); /* no other node has the files, so the first tasks do not hold the others up */
        assert_int_equal(node->task_cnt, again ? FILES : 4096);
        assert_true(counted().missing == FILES && counted().wanted == FILES && !counted().held);
    }
}

static void a_loss_or_a_failed_check_has_the_directories_listed_soon(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_LIVE, 0);
    find_lost(false);
    dsdn_node_recheck(node);
    for (int fails = 1; fails >= 0; fails--) {
        look();
        expect_nothing();
        view.now_ms += 5000;
        look();
        struct dsdn_node_job *check = job(WORK_CHECK, 0);
        assert_true(check->lists);
        check->len = 0;
        finish(check, fails ? DSDN_E_IO : DSDN_OK);
        assert_int_equal(counted().checked, !fails);
    }
}

static void a_suspect_replica_counts_unless_no_node_has_its_file(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_SUSPECT, 0);
    look();
    assert_true(counted().missing == 1 && node->unproved == 1);
    finish(job(WORK_PROVE, 1), DSDN_E_NOT_FOUND);
    look();
    assert_true(!counted().missing && !node->unproved && counted().unrecoverable == 1);
}

static void a_file_that_is_bad_after_its_fetch_is_fetched_again_after_a_pause(void **unused)
{
    static const int codes[] = {DSDN_E_NOT_FOUND, DSDN_E_CHECKSUM, DSDN_E_INCOMPLETE, DSDN_E_MALFORMED};
    (void)unused;
    give(1, DSDN_REPLICA_ASSIGNED, 1);
    find_missing(1);
    for (int i = 0; i < 4; i++) {
        struct dsdn_node_job *reserve = job(WORK_RESERVE, 1); /* it finds nothing left to transfer */
        reserve->have.place = i % 2 ? DSDN_CHUNK_STORED : DSDN_CHUNK_STAGED;
        reserve->have.there_cnt = i % 2 == 0;
        finish(reserve, DSDN_OK);
        finish(job(WORK_PROVE, 1), codes[i]);
        assert_true(trouble() == codes[i] && counted().troubles == 1 && !counted().fetched);
        expect_pause((uint64_t)PAUSE_MS << i);
    }
}

static void a_refused_upload_is_a_trouble_until_there_is_a_source(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_ASSIGNED, 0);
    dsdn_chunk_edit(&s, 0)->open_ms = NOW;
    dsdn_sys_head_edit(&s, 0)->version = DSDN_PROTOCOL(6, 0, 0); /* an outdated network, where it cannot decline */
    find_missing(1);
    dsdn_node_full(node, ID(1), "full", view.now_ms);
    expect_pause(120000);
    assert_int_equal(trouble(), DSDN_E_NO_SPACE);
    expect_nothing();
    assert_int_equal(trouble(), DSDN_OK);
    dsdn_node_full(node, ID(1), "full", view.now_ms);
    world_replica(&s, 0, 1, DSDN_REPLICA_SUSPECT);
    look();
    dsdn_node_full(node, ID(1), "full", view.now_ms);
    begin_fetch(1);
    assert_int_equal(out.source_cnt, 1);
}

static void one_content_is_fetched_once_and_only_from_live_holders(void **unused)
{
    (void)unused;
    for (uint8_t i = 1; i <= 2; i++) {
        give(i, DSDN_REPLICA_ASSIGNED, 1);
        dsdn_chunk_edit(&s, i - 1u)->content[0] = 9;
    }
    world_replica(&s, 0, 2, DSDN_REPLICA_ASSIGNED);
    world_replica(&s, 0, 3, DSDN_REPLICA_SUSPECT);
    find_missing(2);
    struct dsdn_node_job *reserve = job(WORK_RESERVE, 1);
    reserve->have.there[31] = 0x80;
    finish(reserve, DSDN_OK);
    expect(DSDN_NODE_FETCH);
    assert_true(out.source_cnt == 1 && out.size == 10000 && out.have[31] == 0x80);
    expect_nothing();
    finish(dsdn_node_leaf(node, ID(1), 0, key.public_key, 32), DSDN_E_CHECKSUM);
    dsdn_node_fetched(node, ID(1), DSDN_E_IO, NULL, view.now_ms);
    assert_int_equal(trouble(), DSDN_E_CHECKSUM); /* the first cause */
    begin_fetch(2);
}

static void a_proof_that_is_no_longer_asked_for_is_not_sent(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_ASSIGNED, 0);
    look();
    struct dsdn_node_job *proof = job(WORK_PROVE, 1);
    for (int field = 0; field < 3; field++) {
        proof->due.leaf += field == 0;
        proof->due.leaves += field == 1;
        proof->due.bytes ^= field == 2;
        finish(proof, DSDN_OK);
        proof = job(WORK_PROVE, 1);
    }
    set_deleted(true);
    finish(proof, DSDN_OK);
    expect_nothing();
    assert_true(counted().leaving == 1 && !counted().wanted);
}

static void only_a_piece_that_decodes_wrongly_is_refuted(void **unused)
{
    static const struct {
        int transfer, job;
        bool rebuilds, refuted;
    } cases[] = {{DSDN_E_CHECKSUM, 0, true, true},
                 {0, DSDN_E_PROOF, true, true},
                 {0, DSDN_E_IO, true, false},
                 {0, DSDN_E_PROOF, false, false}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, end(unused), begin(unused)) {
        give(1, DSDN_REPLICA_ASSIGNED, 1);
        find_missing(1);
        begin_fetch(1);
        struct task *t = node_task(node, ID(1));
        t->rebuilds = cases[i].rebuilds;
        dsdn_node_decoded_leaf(node, ID(1), 0, key.public_key, 32);
        struct dsdn_node_job *write = dsdn_node_decoded(node, ID(1), cases[i].transfer, NULL, view.now_ms);
        assert_int_equal(!write, cases[i].transfer != 0);
        if (write) {
            assert_true(write->slot->decoded[0] == 1 && dsdn_equal32(write->slot->piece, key.public_key));
            finish(write, cases[i].job);
        }
        assert_int_equal(t->refutes && t->step == STEP_READY, cases[i].refuted);
        assert_int_equal(trouble(), cases[i].refuted ? DSDN_OK : cases[i].job);
    }
}

/* ---- files that are no longer needed ---- */

static void a_purge_waits_for_two_attempts_at_a_claim(void **unused)
{
    (void)unused;
    give(1, DSDN_REPLICA_LIVE, 0);
    set_deleted(true);
    settle();
    node->pay.claims[node->pay.claim_cnt++].task = (struct task){.chunk = {1}, .content = {1}};
    assert_false(node_pay_needs(node, ID(2)));
    for (int i = 0; i < 2; i++) {
        dsdn_node_retry(node);
        struct dsdn_node_job *claim = job(WORK_CLAIM, 1);
        expect_nothing();
        finish(claim, DSDN_E_IO);
        if (!i) expect_nothing();
    }
    finish(job(WORK_PURGE, 1), DSDN_OK);
}

static void a_deletion_reaches_the_trash_for_a_week(void **unused)
{
    for (unsigned late = 0; late < 2; late++, end(unused), begin(unused)) {
        trash_surplus();
        view.now_ms += 7u * 24 * HOUR_MS - 1 + late;
        set_deleted(true);
        expect_nothing();
        settle();
        if (!late) finish(job(WORK_PURGE, 1), DSDN_OK);
        expect_nothing();
        look();
        assert_int_equal(node->task_cnt, 0);
    }
}

static void a_deletion_that_is_rolled_back_leaves_the_trash_alone(void **unused)
{
    for (int repeated = 0; repeated < 2; repeated++, end(unused), begin(unused)) {
        trash_surplus();
        set_deleted(true);
        view.rollbacks++;
        view.settled = dsdn_head(&s)->sequence; /* the batch that replaced the deletion */
        set_deleted(repeated);
        expect_nothing();
        settle();
        finish(job(repeated ? WORK_PURGE : WORK_TRASH, 1), DSDN_OK);
    }
}

/* ---- late and unusual results ---- */

static void a_stopped_fetch_ignores_what_still_arrives(void **state)
{
    (void)state;
    give(1, DSDN_REPLICA_ASSIGNED, 1);
    find_missing(1);
    begin_fetch(1);
    struct dsdn_node_job *leaf = dsdn_node_leaf(node, ID(1), 0, ID(1), 32);
    dsdn_node_leaves(node, ID(1), ID(9), 1); /* the job reads the hashes */
    assert_int_equal(node->slots[0].hash_cnt, 0);
    set_deleted(true);
    expect(DSDN_NODE_STOP);
    expect_nothing();
    dsdn_node_leaves(node, ID(1), ID(9), 1);
    dsdn_node_decoded_leaf(node, ID(1), 0, ID(9), 32);
    dsdn_node_fetched(node, ID(1), DSDN_E_IO, NULL, NOW);
    assert_null(dsdn_node_leaf(node, ID(1), 0, ID(1), 32));
    assert_null(dsdn_node_decoded(node, ID(1), DSDN_OK, NULL, NOW));
    finish(leaf, DSDN_OK);
    assert_true(!node->slots[0].used && !trouble());
}

static void only_a_running_transfer_is_stopped(void **state)
{
    (void)state;
    enum { RESERVING, RESERVED, WRITING };
    for (int i = RESERVING; i <= WRITING; i++, end(state), begin(state)) {
        give(1, DSDN_REPLICA_ASSIGNED, 1);
        find_missing(1);
        struct dsdn_node_job *j = job(WORK_RESERVE, 1);
        if (i != RESERVING) finish(j, DSDN_OK);
        if (i == WRITING) {
            expect(DSDN_NODE_FETCH);
            j = dsdn_node_leaf(node, ID(1), 0, ID(1), 32);
            dsdn_node_fetched(node, ID(1), DSDN_OK, NULL, NOW);
        }
        set_deleted(true);
        expect_nothing();
        if (i != RESERVED) finish(j, DSDN_OK);
        assert_false(node->slots[0].used);
    }
}

static void suspects_are_asked_after_a_failed_fetch(void **state)
{
    (void)state;
    give(1, DSDN_REPLICA_SUSPECT, 1);
    world_replica(&s, 0, 2, DSDN_REPLICA_SUSPECT);
    find_missing(1);
    for (uint32_t sources = 1; sources <= 2; sources++) {
        begin_fetch(1);
        assert_int_equal(out.source_cnt, sources);
        dsdn_node_fetched(node, ID(1), DSDN_E_IO, NULL, NOW);
        dsdn_node_retry(node);
    }
}

static void a_fetch_without_a_source_fails(void **state)
{
    (void)state;
    give(1, DSDN_REPLICA_ASSIGNED, 1);
    find_missing(1);
    dsdn_replica_edit(&s, 0)->state = DSDN_REPLICA_ASSIGNED;
    finish(job(WORK_RESERVE, 1), DSDN_OK);
    expect_pause(PAUSE_MS);
    assert_int_equal(trouble(), DSDN_E_NOT_FOUND);
}

static void a_piece_is_refuted_only_for_wrong_content(void **state)
{
    (void)state;
    static const struct {
        enum work work;
        int code;
        bool refutes;
    } cases[] = {{WORK_DECODED, DSDN_E_PROOF, true},
                 {WORK_DECODED, DSDN_E_IO, false},
                 {WORK_LEAF, DSDN_E_PROOF, false},
                 {WORK_PROVE, DSDN_E_MALFORMED, true},
                 {WORK_PROVE, DSDN_E_USAGE, false}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++, end(state), begin(state)) {
        give(1, DSDN_REPLICA_ASSIGNED, 1);
        find_missing(1);
        begin_fetch(1);
        node->tasks[0].rebuilds = true;
        if (cases[i].work == WORK_LEAF) finish(dsdn_node_leaf(node, ID(1), 0, ID(1), 32), cases[i].code);
        struct dsdn_node_job *j = dsdn_node_decoded(node, ID(1), DSDN_OK, NULL, NOW);
        assert_int_equal(!j, cases[i].work == WORK_LEAF);
        if (j) finish(j, cases[i].work == WORK_DECODED ? cases[i].code : DSDN_OK);
        if (cases[i].work == WORK_PROVE) finish(job(WORK_PROVE, 1), cases[i].code);
        assert_int_equal(node->ready, cases[i].refutes);
        if (!cases[i].refutes) continue;
        expect_bundle(1);
        use_nonce(1);
        assert_int_equal(trouble(), DSDN_E_CHECKSUM);
    }
    assert_false(node_refute(node, &(struct task){.rebuilds = true, .aim = AIM_RESTORE}, NOW));
}

static void a_ready_proof_is_dropped_with_its_chunk(void **state)
{
    (void)state;
    give(1, DSDN_REPLICA_ASSIGNED, 0);
    look();
    finish(job(WORK_PROVE, 1), DSDN_OK);
    dsdn_node_full(node, ID(1), "full", NOW);
    assert_false(trouble());
    set_deleted(true);
    expect_nothing();
    assert_int_equal(node->ready, 0);
}

static void the_earliest_pause_wakes_the_node(void **state)
{
    (void)state;
    for (uint8_t i = 1; i <= 2; i++) give(i, DSDN_REPLICA_ASSIGNED, 0);
    look();
    for (uint8_t i = 1; i <= 2; i++, view.now_ms++) finish(job(WORK_PROVE, i), DSDN_E_IO);
    expect_pause(PAUSE_MS - 2);
}

static void a_claim_takes_only_the_proof_that_it_waits_for(void **state)
{
    (void)state;
    for (int wrong = 0; wrong < 4; wrong++) {
        struct claim *c = node->pay.claims;
        node->pay.claim_cnt = 1;
        *c = (struct claim){.task.chunk = {1}};
        struct dsdn_node_job *j = job(WORK_CLAIM, 1);
        c->receipt[0] = wrong == 0;
        c->task.due.leaf = wrong == 1;
        if (wrong == 2) c->task.step = STEP_REST;
        finish(j, DSDN_OK);
        node_pay_again(node, NOW);
        assert_int_equal(node->ready, wrong == 3);
        assert_int_equal(node_pay_needs(node, ID(0)), wrong != 3);
    }
}

static void a_squeezed_transaction_carries_claims_only_on_their_own(void **state)
{
    (void)state;
    node->squeezed = true;
    node->pay.claim_cnt = 2;
    expect_bundle(2);
    assert_int_equal(node->counts.claimed, 2);
}

static void a_direct_node_is_never_squeezed(void **state)
{
    (void)state;
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(&s, 0);
    head->version = DSDN_PROTOCOL_NEWEST;
    dsdn_node_evidence(node, ID(1), ID(2), DSDN_NODE_EVIDENCE_MAX + 1);
    expect_nothing();
    dsdn_node_evidence(node, ID(1), ID(2), 32);
    for (int i = 0; i < 3; i++) {
        node->options.direct = i < 2;
        head->time_ms = expect_bundle(1).valid_until + 1;
        look();
        assert_int_equal(node->squeezed, i == 2);
    }
}

static void options_replace_the_defaults(void **state)
{
    (void)state;
    struct dsdn_node *n = dsdn_node_new(&(struct dsdn_node_options){
        .genesis = ID(7), .key = &key, .fetches = 1000, .pause_ms = 1, .pause_max_ms = 2, .check_ms = 3});
    const struct dsdn_node_options *o = &n->options;
    assert_true(o->fetches == DSDN_NODE_FETCHES_MAX && o->pause_ms == 1 && o->pause_max_ms == 2 &&
                o->check_ms == 3);
    dsdn_node_free(n);
}

static void only_the_states_that_were_asked_for_answer_a_turn(void **state)
{
    (void)state;
    struct errand *e = node_errand_add(node, ERRAND_PLAY, ID(0));
    e->step = STEP_WORK;
    e->question = (struct dsdn_node_question){.lo = 2, .hi = 8, .part = 2};
    for (unsigned i = 0; i < 4; i++) {
        const struct dsdn_node_states states = {
            .question = {.lo = i == 0 ? 1 : 2, .hi = i == 1 ? 7 : 8, .part = i == 2 ? 1 : 2},
            .roots = (const void *)key.public_key,
            .root_cnt = 1};
        dsdn_node_replayed(node, &states, NOW);
        assert_int_equal(e->step, i == 3 ? STEP_READY : STEP_WORK);
    }
}

static void a_chunk_of_an_earlier_life_is_purged(void **state)
{
    (void)state;
    give(1, DSDN_REPLICA_LIVE, 1);
    dsdn_object_edit(&s, 0)->life++;
    look();
    finish(job(WORK_PURGE, 1), DSDN_OK);
}

static void suspects_of_chunks_that_are_not_short_return_128_at_a_time(void **state)
{
    (void)state;
    for (uint8_t i = 1; i <= 130; i++) give(i, DSDN_REPLICA_SUSPECT, 1);
    for (uint32_t i = 0; i < 130; i++) dsdn_chunk_edit(&s, i)->open_ms = NOW;
    look();
    assert_int_equal(node->task_cnt, 128);
    node->tasks[0].code = DSDN_E_IO; /* one that fails makes room, and keeps its place */
    for (int i = 0; i < 2; i++, node->tasks[0].code = 0) {
        look();
        assert_int_equal(node->task_cnt, 129);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_only_copy_is_proved_after_temporary_errors),
        TEST(an_upload_that_overtakes_a_job_is_noticed),
        TEST(a_failed_claim_reports_only_a_real_loss),
        TEST(sixteen_jobs_run_at_once_and_their_proofs_are_gathered),
        TEST(a_rejected_proof_is_repeated_at_once_only_the_first_time),
        TEST(each_expired_transaction_doubles_the_validity_of_the_next),
        TEST(the_rarest_chunks_are_fetched_first_from_the_named_source),
        TEST(a_full_disk_pauses_every_fetch),
        TEST(a_fetch_ends_when_its_leaves_are_written),
        TEST(a_rollback_during_a_reservation_starts_one_transfer),
        TEST(a_file_is_purged_once_its_deletion_is_settled),
        TEST(every_file_is_looked_for_each_hour),
        TEST(a_lost_file_is_fetched_even_if_its_report_is_rejected),
        TEST(losses_beyond_4096_wait_and_are_counted),
        TEST(a_loss_or_a_failed_check_has_the_directories_listed_soon),
        TEST(a_suspect_replica_counts_unless_no_node_has_its_file),
        TEST(a_file_that_is_bad_after_its_fetch_is_fetched_again_after_a_pause),
        TEST(a_refused_upload_is_a_trouble_until_there_is_a_source),
        TEST(one_content_is_fetched_once_and_only_from_live_holders),
        TEST(a_proof_that_is_no_longer_asked_for_is_not_sent),
        TEST(only_a_piece_that_decodes_wrongly_is_refuted),
        TEST(a_purge_waits_for_two_attempts_at_a_claim),
        TEST(a_deletion_reaches_the_trash_for_a_week),
        TEST(a_deletion_that_is_rolled_back_leaves_the_trash_alone),
        TEST(a_stopped_fetch_ignores_what_still_arrives),
        TEST(only_a_running_transfer_is_stopped),
        TEST(suspects_are_asked_after_a_failed_fetch),
        TEST(a_fetch_without_a_source_fails),
        TEST(a_piece_is_refuted_only_for_wrong_content),
        TEST(a_ready_proof_is_dropped_with_its_chunk),
        TEST(the_earliest_pause_wakes_the_node),
        TEST(a_claim_takes_only_the_proof_that_it_waits_for),
        TEST(a_squeezed_transaction_carries_claims_only_on_their_own),
        TEST(a_direct_node_is_never_squeezed),
        TEST(options_replace_the_defaults),
        TEST(only_the_states_that_were_asked_for_answer_a_turn),
        TEST(a_chunk_of_an_earlier_life_is_purged),
        TEST(suspects_of_chunks_that_are_not_short_return_128_at_a_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
