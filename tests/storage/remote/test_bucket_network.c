/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_follow_status --wrap=submission_start
   --wrap=submission_poll --wrap=submission_end --wrap=dsdn_client_fetch --wrap=dsdn_client_push --wrap=dsdn_client_stop */
/* The transactions, rent and transfers of a space (bucket_remote.h, payer.h) on a real ledger.  Coordinators and nodes are mocks. */
#include "tests/storage/remote/bucket_rig.h"

#include "views/address.h"

/* ---- changes ---- */

static void packs_declare_each_container_once(void **unused)
{
    struct dsdn_ev_object_declared object = {.rf = 0};
    struct remote_pack pack;
    (void)unused;
    assert_int_equal(submit_changes(pack_of(1, 100, 2), pack_of(BUCKET_SLOTS - 1, 200, 3), pack_of(BUCKET_SLOTS, 300, 1)), 0);
    assert_string_equal(read_sent(dsdn_EVENT_object_declared, &object), "RentPaid ObjectDeclared ChunkDeclared ChunkDeclared ObjectDeclared ChunkDeclared");
    assert_true(object.chunk_count == BUCKET_SLOTS && object.rf == 1 && object.enc == DSDN_FILE_AES && !object.visibility);
    assert_int_equal(sent_rent(), (2 + 2 + 1 + 2 * BUCKET_SLOTS) * (DAY + GRACE));
    assert_int_equal(include(), 0);
    assert_true(calls->pack(calls->self, &bucket, BUCKET_SLOTS - 1, &pack) && pack.size == 200 && pack.copies == 2);
    assert_memory_equal(pack.leaf_root, pack_of(BUCKET_SLOTS - 1, 0, 0).leaf_root, 32);
    assert_int_equal(submit_changes(pack_of(2, 100, 2)), 0);
    assert_sent("ChunkDeclared");
}

static void two_buckets_do_not_share_a_container(void **unused)
{
    struct remote_change other = pack_of(2, 100, 1);
    (void)unused;
    bucket_id_of(&chain.keys[SPACE], "videos", &other.bucket);
    assert_int_equal(submit_changes(move_to(1), pack_of(1, 100, 1), other), 0);
    assert_sent("RentPaid ObjectDeclared ObjectDeclared ChunkDeclared ObjectDeclared ChunkDeclared");
    assert_int_equal(include(), 0);
}

static void a_head_moves_by_deletion_and_declaration(void **unused)
{
    struct dsdn_ev_object_declared object = {.rf = 0};
    struct remote_head head;
    (void)unused;
    write_changes(move_to(1));
    unix_ms += 5000;
    assert_int_equal(submit_changes(move_to(2)), 0);
    assert_string_equal(read_sent(dsdn_EVENT_object_declared, &object), "DeleteRequested ObjectDeclared");
    assert_true(object.visibility && object.enc == DSDN_FILE_PLAIN && object.rf == 1);
    assert_int_equal(include(), 0);
    assert_true(calls->head(calls->self, &bucket, &head) && head.root[0] == 2 && head.moved_ms == unix_ms);
}

static void a_container_goes_with_its_last_pack(void **unused)
{
    struct remote_change keeping = deletion_of(2);
    keeping.keep_container = true;
    const struct {
        struct remote_change changes[3];
        uint32_t cnt;
        int deletions;
    } cases[] = {{{deletion_of(1)}, 1, 1},
                 {{deletion_of(1), deletion_of(BUCKET_SLOTS + 2)}, 2, 1},
                 {{deletion_of(1), deletion_of(2)}, 2, 3},
                 {{deletion_of(1), deletion_of(2), move_to(1)}, 3, 3},
                 {{keeping, deletion_of(1)}, 2, 2},
                 {{pack_of(3, 100, 1), deletion_of(1), deletion_of(2)}, 3, 2},
                 {{deletion_of(1), deletion_of(2), pack_of(3, 100, 1)}, 3, 2},
                 {{deletion_of(7)}, 1, 0}};
    (void)unused;
    write_changes(pack_of(1, 100, 1), pack_of(2, 100, 1));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        open_remote(0, 0);
        sent_len = 0;
        assert_int_equal(calls->submit(calls->self, cases[i].changes, cases[i].cnt, &error), 0);
        assert_int_equal(count_in(read_sent(-1, NULL), "DeleteRequested"), cases[i].deletions);
    }
    assert_true(!sent_len && !submitted());
    write_changes(deletion_of(1));
    assert_int_equal(submit_changes(deletion_of(1), deletion_of(2)), 0);
    assert_sent("DeleteRequested DeleteRequested");
    assert_int_equal(include(), 0);
    assert_int_equal(submit_changes(pack_of(3, 100, 1)), 0);
    assert_has(read_sent(-1, NULL), "ObjectDeclared ChunkDeclared");
}

static void each_refusal_has_its_reason(void **unused)
{
    static struct remote_change many[REMOTE_CHANGES_MAX + 1];
    struct remote_change foreign = move_to(1);
    uint64_t units = 0;
    (void)unused;
    foreign.bucket.owner[0] ^= 1;
    assert_int_equal(submit_changes(foreign), DSDN_E_USAGE);
    for (size_t i = 0; i <= REMOTE_CHANGES_MAX; i++) many[i] = deletion_of(i);
    assert_int_equal(calls->submit(calls->self, many, REMOTE_CHANGES_MAX + 1, &error), DSDN_E_USAGE);
    assert_int_equal(calls->submit(calls->self, many, REMOTE_CHANGES_MAX, &error), 0);
    coordinators.cnt = 0;
    assert_int_equal(submit_changes(move_to(1)), DSDN_E_USAGE);
    assert_has(error.message, "--coordinator or --join");
    coordinators.cnt = 1;
    dsdn_sys_head_edit(chain_state(&chain), 0)->version = DSDN_PROTOCOL(6, 0, 0);
    assert_int_equal(submit_changes(move_to(1)), DSDN_E_USAGE);
    assert_has(error.message, "must upgrade");
    assert_int_equal(remote_withdraw(remote, key_bytes(&chain, BOB), &units, &error), DSDN_E_USAGE);
    dsdn_sys_head_edit(chain_state(&chain), 0)->version = DSDN_PROTOCOL_NEWEST;
    remote_close(remote);
    assert_int_equal(remote_open(&(struct remote_options){.follower = &follower}, &remote, NULL), 0);
    calls = remote_calls(remote);
    assert_int_equal(submit_changes(move_to(1)), DSDN_E_LOCKED);
    assert_int_equal(remote_withdraw(remote, key_bytes(&chain, BOB), &units, &error), DSDN_E_LOCKED);
    assert_int_equal(calls->afford(calls->self, 0, &(struct bucket_settings){.copies = 1}, &error), DSDN_E_INCOMPLETE);
    assert_int_equal(sent_len, 0);
}

/* ---- the end of a transaction ---- */

static void one_transaction_is_under_way_and_has_the_next_nonce(void **unused)
{
    struct remote_log before, after;
    (void)unused;
    write_changes(move_to(1));
    assert_true(remote_turn(remote, ticks_ms) && !remote_turn(remote, ticks_ms));
    assert_int_equal(submit_changes(move_to(2)), 0);
    assert_true(sent_bundle().nonce == 2 && sent_bundle().valid_until == unix_ms + 300000);
    assert_int_equal(submit_changes(move_to(3)), DSDN_E_AGAIN);
    response = SUBMISSION_UNAVAILABLE;
    assert_false(remote_turn(remote, ticks_ms));
    assert_int_equal(submitted(), DSDN_E_AGAIN);
    assert_string_equal(error.message, "waiting for the coordinator: its response");

    calls->log(calls->self, &before);
    assert_false(remote_turn(remote, ticks_ms + 360000));
    assert_true(remote_turn(remote, ticks_ms + 360001));
    assert_int_equal(submitted(), DSDN_E_IO);
    calls->log(calls->self, &after);
    assert_true(after.stamp != before.stamp && after.nonce == 1 && after.time_ms == T0 && status_now().transactions == 1);
    assert_true(!submit_changes(deletion_of(1)) && !submitted()); /* the old failure is forgotten */
    assert_true(!submit_changes(move_to(2)) && submitted() == DSDN_E_AGAIN);
    assert_has(error.message, "waiting for the log");
}

static void a_lost_nonce_is_no_error_and_a_rejection_is(void **unused)
{
    (void)unused;
    assert_int_equal(submit_changes(move_to(1)), 0);
    gives(OK, chain_transfer(&chain, SPACE, key_bytes(&chain, BOB), 1));
    assert_true(remote_turn(remote, ticks_ms));
    assert_true(!submitted() && !status_now().transactions);

    assert_int_equal(submit_changes(move_to(1)), 0);
    set_balance(0);
    assert_int_equal(include(), DSDN_E_INCOMPLETE);
    set_balance(RICH);
    assert_int_equal(submit_changes(pack_of(1, 100, 1)), 0);
    chain_set(&chain, "storage_price", 2 * PRICE);
    assert_int_equal(include(), DSDN_E_INCOMPLETE);
    assert_has(error.message, "RENT_MISSING");

    response = SUBMISSION_REFUSED;
    assert_int_equal(submit_changes(move_to(1)), 0);
    (void)remote_turn(remote, ticks_ms);
    assert_int_equal(submitted(), DSDN_E_IO);
}

static void a_transaction_expires_before_the_lease_ends(void **unused)
{
    (void)unused;
    uint64_t end_ms = end_of_a_lease_in_arrears();
    const uint64_t cases[][2] = {{end_ms - 300001, end_ms - 1}, {end_ms - 300000, end_ms - 1}, {end_ms - 1000, end_ms - 1}, {end_ms - 400000, end_ms - 100000}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        open_remote(0, 0);
        unix_ms = cases[i][0];
        assert_int_equal(submit_changes(move_to(1)), 0);
        assert_int_equal(sent_bundle().valid_until, cases[i][1]);
    }
    open_remote(0, 0);
    assert_true(renewal_after((end_ms - T0) / 1000 - 1) && sent_bundle().valid_until == unix_ms + 300000);
}

static void the_log_is_in_fallback_while_the_primary_lacks_a_batch(void **unused)
{
    struct remote_log log;
    (void)unused;
    for (log_status = (struct dsdn_follow_status){.next = 2}; log_status.included <= 2; log_status.included++) {
        calls->log(calls->self, &log);
        assert_int_equal(log.fallback, log_status.included == 1);
    }
}

/* ---- rent ---- */

static void the_least_balance_is_what_the_log_accepts_an_hour_later(void **unused)
{
    const uint64_t copies = 3 + 3 * BUCKET_SLOTS, least = copies * (3600 + GRACE), fees = 7 * ROW; /* container, pack and lease */
    const uint64_t cases[][2] = {{fees + least + 2 * COMMIT, least}, {fees + least + 2 * COMMIT + 1, least + 1}, {RICH, copies * (DAY + GRACE)}, {fees + least, least}};
    (void)unused;
    set_balance(fees + least - 1);
    assert_int_equal(submit_changes(pack_of(1, 100, 3)), DSDN_E_INCOMPLETE);
    assert_has(error.message, "for rent and fees");
    assert_has(error.message, "send tokens to %s", address_text(bucket.owner, (char[ADDRESS_TEXT_LEN]){0}));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        open_remote(0, 0);
        set_balance(cases[i][0]);
        assert_int_equal(submit_changes(pack_of(1, 100, 3)), 0);
        assert_int_equal(sent_rent(), cases[i][1]);
    }
    assert_int_equal(include(), 0);
    assert_int_equal(chain_balance(&chain, SPACE), 0);
}

static void a_write_pays_for_the_days_and_one_more(void **unused)
{
    (void)unused;
    write_changes(pack_of(1, 100, 2));
    open_remote(400, 0);
    assert_int_equal(submit_changes(pack_of(2, 16 * MIB, 1)), 0); /* it gets the container's two copies */
    assert_int_equal(sent_rent(), (2 + 2 * 64) * (401 * DAY + GRACE) - (2 + 2 * BUCKET_SLOTS) * (DAY + GRACE));
    assert_int_equal(include(), 0);
    open_remote(401, 0);
    assert_true(!submit_changes(move_to(1)) && !sent_rent());
    open_remote(500, 0);
    set_balance(0);
    assert_true(!submit_changes(deletion_of(1)) && !sent_rent() && !include());
}

static void a_lease_is_renewed_when_a_quarter_is_used(void **unused)
{
    static const struct {
        uint8_t version;
        uint32_t days;
        uint64_t lease, due, paid; /* in the lease at first; left when it is due; left afterwards */
    } cases[] = {{NEWEST_MAJOR, 0, 40 * DAY, 45 * DAY / 2 + GRACE, 31 * DAY + GRACE},
                 {NEWEST_MAJOR, 8, 40 * DAY, 6 * DAY + GRACE, 9 * DAY + GRACE},
                 {2, 0, 40 * DAY, 45 * DAY / 2, 31 * DAY},
                 {2, 1, 40 * DAY, DAY / 2 + GRACE, 2 * DAY + GRACE}};
    (void)unused;
    assert_int_equal(renewal_after(0), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        open_network(cases[i].version);
        store_a_file(cases[i].lease);
        open_remote(cases[i].days, 0);
        assert_int_equal(renewal_after(cases[i].lease - cases[i].due), 0);
        assert_false(remote_is_renewing(remote));
        assert_int_equal(renewal_after(cases[i].lease - cases[i].due + 1), cases[i].paid - cases[i].due + 1);
        assert_true(remote_is_renewing(remote) && !submitted());
        assert_true(!include() && !remote_is_renewing(remote) && !status_now().trouble.code);
    }
}

static void the_fees_of_two_commits_are_kept_until_the_last_two_days(void **unused)
{
    const uint64_t cases[][3] = {{8 * DAY, 2 * COMMIT, 0}, {8 * DAY, 2 * COMMIT + 5, 5}, {8 * DAY + 1, 2 * COMMIT + 5, 2 * COMMIT + 5}};
    (void)unused;
    store_a_file(10 * DAY + GRACE);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        open_remote(0, 0);
        set_balance(cases[i][1]);
        assert_int_equal(renewal_after(cases[i][0]), cases[i][2]);
        assert_int_equal(status_now().trouble.code, DSDN_E_INCOMPLETE);
    }
    assert_true(!include() && status_now().trouble.code); /* a part of the rent does not end the trouble */
    set_balance(RICH);
    assert_true(renewal_after(9 * DAY) && !status_now().trouble.code);
}

static bool renews_at(uint64_t now_ms)
{
    sent_len = 0;
    (void)remote_turn(remote, ticks_ms = now_ms);
    return sent_len != 0;
}

static void renewals_wait_for_their_time(void **unused)
{
    uint64_t begun_ms = ticks_ms;
    (void)unused;
    store_a_file(10 * DAY);
    assert_false(renews_at(begun_ms + 1999));
    live = false;
    assert_false(renews_at(begun_ms + 2000));
    live = true;
    assert_true(renews_at(begun_ms += 2000));
    response = SUBMISSION_REFUSED;
    assert_false(renews_at(begun_ms + 59999));
    assert_true(status_now().trouble.code == DSDN_E_IO && !submitted());
    assert_true(renews_at(begun_ms += 60000));
    set_balance(0); /* a rejection by the log costs a fee */
    assert_true(!include() && status_now().trouble.code == DSDN_E_INCOMPLETE);
    assert_false(renews_at(begun_ms));
    set_balance(RICH);
    assert_false(renews_at(begun_ms + 3599999));
    assert_false(renews_at(begun_ms + 3600000)); /* the next turn compares it with the rejected one */
    assert_true(renews_at(begun_ms + 3600000));

    uint64_t nonce = sent_bundle().nonce;
    assert_int_equal(submit_changes(move_to(1)), 0);
    assert_true(sent_bundle().nonce == nonce && !remote_is_renewing(remote));
    response = SUBMISSION_PENDING;
    assert_int_equal(renewal_after(0), 0);
    assert_int_equal(submitted(), DSDN_E_AGAIN);
}

static void the_status_says_how_long_the_money_lasts(void **unused)
{
    (void)unused;
    assert_true(remote_dates(remote).lease_ms == UINT64_MAX && remote_dates(remote).funded_ms == UINT64_MAX);
    store_a_file(10 * DAY + GRACE);
    set_balance(3 * DAY - 1);
    struct remote_status status = status_now();
    assert_true(status.balance == 3 * DAY - 1 && status.paid_bytes == DSDN_RENT_LEAST);
    assert_int_equal(remote_dates(remote).lease_ms, T0 + 10000 * DAY);
    assert_int_equal(remote_dates(remote).funded_ms, T0 + 13000 * DAY - 1000);
    unix_ms = T0 + 11000 * DAY; /* a day of debt comes first */
    assert_int_equal(remote_dates(remote).funded_ms, T0 + 13000 * DAY - 1000);

    /* At one commit an hour, the fees use the balance up long before the rent does. */
    open_network(NEWEST_MAJOR);
    store_a_file(20000 * DAY);
    for (uint8_t hour = 0; hour <= 24; hour++, unix_ms += 3600000) write_changes(pack_of(hour + 1, 1, 1), move_to(hour + 1));
    set_balance(2 * 24 * 4 * ROW); /* a pack has three rows, and the head one */
    assert_in_range(remote_dates(remote).funded_ms - unix_ms, 1800 * DAY, 2000 * DAY);
    chain_set(&chain, "storage_price", 0);
    unix_ms += 4000 * DAY;
    assert_int_equal(remote_dates(remote).funded_ms, UINT64_MAX);
}

static void a_quote_counts_packs_commits_and_copies(void **unused)
{
    uint64_t rent, fees;
    (void)unused;
    struct remote_quote quote = remote_quote(remote, 0, &(struct bucket_settings){.copies = 1});
    assert_int_equal(quote.rent, (1 + BUCKET_SLOTS) * (2 * DAY + GRACE));
    assert_true(quote.fees == 5 * ROW + 2 * COMMIT && quote.spare == 16 * 9 * ROW && quote.days == 30);
    quote = remote_quote(remote, 256 * MIB, &(struct bucket_settings){.copies = 4}); /* a volume and a commit */
    assert_int_equal(quote.rent, 4 * (1024 + 1) * (31 * DAY + GRACE));
    assert_int_equal(quote.fees, (6 + 1 + 6 + 2) * ROW + 2 * 15 * ROW);
    calls->prices(calls->self, MIB, 3, &rent, &fees);
    assert_true(rent == 12 * DAY && fees == 5 * ROW);
    calls->prices(calls->self, 1, 1, &rent, &fees);
    assert_true(rent == DAY && fees == 3 * ROW);
}

static void new_data_must_be_affordable_for_half_of_the_days(void **unused)
{
    const uint64_t cases[][2] = {{0, 8 * ROW + (1 + BUCKET_SLOTS) * (DAY + GRACE)},
                                 {256 * MIB, (8 + 3 + 1) * ROW + (1024 + 1) * (15 * DAY + GRACE)}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        set_balance(cases[i][1]);
        assert_int_equal(calls->afford(calls->self, cases[i][0], &(struct bucket_settings){.copies = 1}, &error), 0);
        set_balance(cases[i][1] - 1);
        assert_int_equal(calls->afford(calls->self, cases[i][0], &(struct bucket_settings){.copies = 1}, &error), DSDN_E_INCOMPLETE);
    }
}

static void a_withdrawal_leaves_fees_and_the_rent_of_the_days(void **unused)
{
    const uint8_t *stranger = key_bytes(&chain, 12);
    uint64_t units = 5000 - ROW - 7 + 1;
    (void)unused;
    chain_set(&chain, "transfer_fee", 7);
    store_a_file(40 * DAY);
    set_balance(5000);
    assert_int_equal(remote_withdraw(remote, stranger, &units, &error), DSDN_E_INCOMPLETE);
    units--;
    assert_int_equal(remote_withdraw(remote, stranger, &units, &error), 0);
    assert_sent("Transfer");
    assert_true(!include() && chain_balance(&chain, 12) == units && !chain_balance(&chain, SPACE));
    units = 0;
    assert_int_equal(remote_withdraw(remote, stranger, &units, &error), 0);
    assert_sent("RentWithdrawn Transfer");
    assert_int_equal(units, 40 * DAY - (30 * DAY + 3600 + GRACE) - 7);
    assert_true(!include() && !chain_balance(&chain, SPACE));
    units = 0;
    assert_int_equal(remote_withdraw(remote, stranger, &units, &error), DSDN_E_INCOMPLETE);
}

/* ---- gas ---- */

static void the_predicted_fees_are_enough_with_gas(void **unused)
{
    struct dsdn_ev_fee_offered offer = {.price = 0};
    const uint64_t rent = (3 + 3 * BUCKET_SLOTS) * (3600 + GRACE);
    (void)unused;
    chain_set(&chain, "gas_price_min", 2);
    assert_int_equal(submit_changes(pack_of(1, 100, 3)), 0);
    assert_string_equal(read_sent(dsdn_EVENT_fee_offered, &offer), "FeeOffered RentPaid ObjectDeclared ChunkDeclared");
    assert_true(offer.price == 2 && sent_bundle().valid_until == unix_ms + 300000);
    const uint64_t exact = rent + 7 * ROW + 3 * dsdn_proof_fee(chain_state(&chain)) + 2 * offer.limit;
    open_remote(0, 0);
    set_balance(exact - 1);
    assert_int_equal(submit_changes(pack_of(1, 100, 3)), DSDN_E_INCOMPLETE);
    set_balance(exact + 2 * DSDN_GAS_BYTE * 120); /* the length of RentPaid is an estimate */
    write_changes(pack_of(1, 100, 3));

    uint64_t units = 0;
    set_balance(TOKEN);
    open_remote(0, 5);
    assert_int_equal(remote_withdraw(remote, key_bytes(&chain, BOB), &units, &error), 0);
    (void)read_sent(dsdn_EVENT_fee_offered, &offer);
    assert_true(offer.price == 5 && !include());
    assert_in_range(chain_balance(&chain, SPACE), 0, 5 * offer.limit);
}

/* Signs one event, and lets the payer add its offer.  The result counts as sent. */
static void offer_for(const struct payer *payer, uint32_t event, const void *fields)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new(), *again = dsdn_batch_builder_new();
    log_bundle(&chain.log, DSDN_BUNDLE_DIRECT, payer->key, 7, 0);
    log_event(&chain.log, event, 1, fields);
    log_end(&chain.log);
    log_prepare(&chain.log);
    log_begin(&chain.log);
    struct dsdn_view bundle = {chain.log.batch + DSDN_BATCH_FIXED_LEN, chain.log.batch_len - DSDN_BATCH_FIXED_LEN};
    assert_int_equal(payer_offer(payer, builder, &bundle, NULL) || payer_offer(payer, again, &bundle, NULL), 0);
    memcpy(sent, bundle.bytes, sent_len = bundle.len);
    dsdn_batch_builder_free(builder);
    dsdn_batch_builder_free(again);
}

static void an_offer_has_the_exact_gas_unless_the_transaction_is_exempt(void **unused)
{
    struct payer node = {&follower, &chain.keys[NODE_0], 0}, user = {&follower, &chain.keys[BOB], 0};
    const struct dsdn_ev_rent_collected duty = {key_bytes(&chain, ALICE)};
    const struct dsdn_ev_rent_withdrawn withdrawal = {{0, 1}};
    struct dsdn_ev_fee_offered offer = {.price = 0};
    (void)unused;
    offer_for(&user, dsdn_EVENT_rent_withdrawn, &withdrawal);
    assert_sent("RentWithdrawn");
    chain_set(&chain, "gas_price_min", 3);
    offer_for(&node, dsdn_EVENT_rent_collected, &duty);
    assert_sent("RentCollected");
    offer_for(&user, dsdn_EVENT_rent_collected, &duty);
    assert_sent("FeeOffered RentCollected");
    offer_for(&node, dsdn_EVENT_rent_withdrawn, &withdrawal);
    assert_string_equal(read_sent(dsdn_EVENT_fee_offered, &offer), "FeeOffered RentWithdrawn");
    const struct dsdn_bundle b = sent_bundle();
    assert_true(b.kind == DSDN_BUNDLE_DIRECT && b.nonce == 7 && b.valid_until == T0 + 3600000);
    assert_int_equal(offer.limit, dsdn_weight_empty(&b).gas + dsdn_catalogue.reducers[dsdn_EVENT_fee_offered].gas +
                                      dsdn_catalogue.reducers[dsdn_EVENT_rent_withdrawn].gas);
    assert_int_equal(payer_fee(&node, payer_event_gas(dsdn_EVENT_rent_withdrawn, 9)), 3 * offer.limit);
    node.gas_price = 4;
    offer_for(&node, dsdn_EVENT_rent_collected, &duty);
    assert_sent("FeeOffered RentCollected");
    open_network(2); /* it has no gas, whatever the payer would pay */
    assert_int_equal(payer_fee(&node, 1000), 0);
}

static void a_payer_knows_the_time_and_the_rows_of_a_transfer(void **unused)
{
    const struct payer payer = {&follower, &chain.keys[BOB], 0};
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(chain_state(&chain), 0);
    (void)unused;
    unix_ms = T0 - 1;
    assert_true(payer_now(&follower) == T0 && !payer_rent_view(&follower, bucket.owner).block_ms);
    follower.genesis.event.da_start = 100;
    head->origin_height = 110;
    head->origin_time = T0 + 60000;
    assert_int_equal(payer_rent_view(&follower, bucket.owner).block_ms, 6000);
    head->origin_height = head->origin_time = 0;

    chain_set(&chain, "affinity_transfer_min", 500);
    assert_int_equal(payer_transfer_fees(&payer, key_bytes(&chain, CAROL), 499), 0);
    assert_int_equal(payer_transfer_fees(&payer, key_bytes(&chain, CAROL), 500), ROW);
    assert_int_equal(payer_transfer_fees(&payer, key_bytes(&chain, 12), 500), 2 * ROW);
    gives(OK, chain_transfer(&chain, BOB, key_bytes(&chain, CAROL), 500));
    assert_int_equal(payer_transfer_fees(&payer, key_bytes(&chain, CAROL), 500), 0);
}

/* ---- transfers ---- */

static int begin_fetch(struct remote_fetch *fetch, uint64_t pack, uint32_t first, uint32_t leaf_cnt)
{
    static uint8_t bytes[2 * DSDN_LEAF_BYTES];
    *fetch = (struct remote_fetch){.bucket = bucket, .pack = pack, .first = first, .leaf_cnt = leaf_cnt, .bytes = bytes};
    calls->fetch(calls->self, fetch);
    assert_int_equal(remote_turn(remote, ticks_ms), fetch->code != DSDN_E_AGAIN);
    return fetch->code;
}

static void a_fetch_asks_for_its_leaves_and_puts_them_in_place(void **unused)
{
    struct remote_fetch last, first, third;
    (void)unused;
    store_a_pack();
    assert_int_equal(begin_fetch(&last, 1, 1, 2), DSDN_E_AGAIN);
    assert_true(transfers[1].offset == DSDN_LEAF_BYTES && transfers[1].len == DSDN_LEAF_BYTES + 5);
    assert_int_equal(begin_fetch(&first, 1, 0, 1), DSDN_E_AGAIN);
    assert_true(transfers[2].offset == 0 && transfers[2].len == DSDN_LEAF_BYTES);
    const struct dsdn_client_out leaf = {.what = DSDN_CLIENT_LEAF, .transfer = 1, .offset = 2 * DSDN_LEAF_BYTES, .bytes = {(const uint8_t *)"hello", 5}};
    assert_true(remote_take(remote, &leaf) && last.code == DSDN_E_AGAIN);
    assert_memory_equal(last.bytes + DSDN_LEAF_BYTES, "hello", 5);
    assert_true(end_transfer(1, 0) && !last.code && first.code == DSDN_E_AGAIN);
    assert_true(remote_turn(remote, ticks_ms) && status_now().fetched_bytes == 5);
    assert_false(end_transfer(1, 0) || end_transfer(0, 0));
    assert_true(end_transfer(2, DSDN_E_AGAIN) && first.code == DSDN_E_IO);
    assert_string_equal(first.error.message, "cannot read pack 0000000000000001: the node's reason");
    (void)remote_turn(remote, ticks_ms);

    calls->cancel_fetch(calls->self, &first);
    assert_int_equal(begin_fetch(&third, 1, 2, 1), DSDN_E_AGAIN);
    calls->cancel_fetch(calls->self, &third);
    assert_true(transfers[3].stopped && !transfers[2].stopped && !end_transfer(3, 0));
    assert_int_equal(begin_fetch(&third, 1, 2, 1), DSDN_E_AGAIN);
    open_remote(0, 0);
    assert_true(transfers[4].stopped);
}

static void only_a_pack_that_the_log_lacks_is_not_found(void **unused)
{
    struct remote_fetch fetch;
    (void)unused;
    store_a_pack();
    assert_int_equal(begin_fetch(&fetch, 2, 0, 1), DSDN_E_NOT_FOUND);
    assert_int_equal(begin_fetch(&fetch, 1, 3, 1), DSDN_E_IO);
    assert_int_equal(begin_fetch(&fetch, 1, 0, 0), DSDN_E_IO);
    fail_call(1, DSDN_E_NOT_FOUND);
    assert_int_equal(begin_fetch(&fetch, 1, 0, 1), DSDN_E_IO);
    write_changes(pack_of(2, DSDN_LEAF_BYTES, 1), deletion_of(1));
    assert_int_equal(begin_fetch(&fetch, 1, 0, 1), DSDN_E_NOT_FOUND);
    assert_int_equal(begin_fetch(&fetch, 2, 0, 1), DSDN_E_IO);
    assert_string_equal(fetch.error.message, "no node has pack 0000000000000002");
    assert_int_equal(begin_fetch(&fetch, 2, 1, 1), DSDN_E_IO);
    assert_string_equal(fetch.error.message, "pack 0000000000000002 has no leaf 1");
}

static void a_small_pack_goes_to_all_nodes_and_one_is_enough(void **unused)
{
    struct remote_push push;
    (void)unused;
    assert_int_equal(begin_push(&push, BUCKET_SLOTS + 5, MIB), DSDN_E_IO);
    write_changes(pack_of(BUCKET_SLOTS + 5, MIB, 3));
    assert_int_equal(begin_push(&push, BUCKET_SLOTS + 5, MIB - 1), DSDN_E_IO);
    assert_int_equal(begin_push(&push, BUCKET_SLOTS + 6, MIB), DSDN_E_IO);
    assert_int_equal(begin_push(&push, BUCKET_SLOTS + 5, MIB), DSDN_E_AGAIN);
    assert_true(transfer_cnt == 3 && transfers[1].offset == 5 && transfers[1].len == MIB && transfers[1].others);
    assert_true(remote_take(remote, &(struct dsdn_client_out){.what = DSDN_CLIENT_SEND, .transfer = 3}));
    assert_true(end_transfer(1, 0) && end_transfer(2, DSDN_E_PROOF) && !remote_turn(remote, ticks_ms));
    assert_false(remote_take(remote, &(struct dsdn_client_out){.what = DSDN_CLIENT_SEND}));
    assert_true(end_transfer(3, DSDN_E_PROOF) && remote_turn(remote, ticks_ms));
    assert_true(!push.code && !push.transfer && status_now().pushed_bytes == MIB);

    assert_int_equal(begin_push(&push, BUCKET_SLOTS + 5, MIB), DSDN_E_AGAIN);
    assert_true(end_transfer(4, 0));
    calls->cancel_push(calls->self, &push);
    assert_true(!transfers[4].stopped && transfers[5].stopped && transfers[6].stopped);
}

static void a_large_pack_goes_to_one_node_and_a_silent_one_comes_last(void **unused)
{
    struct remote_push push;
    (void)unused;
    write_changes(pack_of(1, MIB + 1, 3));
    assert_true(begin_push(&push, 1, MIB + 1) == DSDN_E_AGAIN && transfer_cnt == 1);
    assert_true(end_transfer(1, DSDN_E_AGAIN) && !remote_turn(remote, ticks_ms) && transfer_cnt == 2);
    assert_true(end_transfer(2, 0) && remote_turn(remote, ticks_ms) && !push.code);

    fail_call(1, DSDN_E_NO_MEMORY); /* the second node's turn */
    assert_int_equal(begin_push(&push, 1, MIB + 1), DSDN_E_AGAIN);
    assert_memory_not_equal(transfers[3].node, transfers[1].node, 32);
    assert_memory_not_equal(transfers[3].node, transfers[2].node, 32);
    assert_true(end_transfer(3, DSDN_E_PROOF) && !remote_turn(remote, ticks_ms));
    assert_memory_equal(transfers[4].node, transfers[1].node, 32);
    assert_false(transfers[4].others);
    open_remote(0, 0);
    assert_true(transfers[4].stopped);
}

static void a_push_has_seven_rounds_with_doubling_pauses(void **unused)
{
    struct remote_push push;
    (void)unused;
    store_a_pack();
    assert_true(!begin_push(&push, 1, 2 * DSDN_LEAF_BYTES + 5) && !transfer_cnt); /* a node has it, and none waits */
    write_changes(pack_of(2, 100, 1));
    assert_int_equal(begin_push(&push, 2, 100), DSDN_E_AGAIN);
    for (uint64_t pause_ms = 250; pause_ms <= 8000; pause_ms *= 2) {
        uint32_t before = transfer_cnt;
        assert_true(!transfers[before].others && end_transfer(before, DSDN_E_PROOF));
        assert_false(remote_turn(remote, ticks_ms) || remote_turn(remote, ticks_ms + pause_ms - 1) || transfer_cnt != before);
        assert_true(!remote_turn(remote, ticks_ms += pause_ms) && transfer_cnt == before + 1);
    }
    assert_true(end_transfer(7, DSDN_E_PROOF) && remote_turn(remote, ticks_ms) && push.code == DSDN_E_IO);
    assert_string_equal(push.error.message, "cannot store pack 0000000000000002: the node's reason");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(packs_declare_each_container_once),
        TEST(two_buckets_do_not_share_a_container),
        TEST(a_head_moves_by_deletion_and_declaration),
        TEST(a_container_goes_with_its_last_pack),
        TEST(each_refusal_has_its_reason),
        TEST(one_transaction_is_under_way_and_has_the_next_nonce),
        TEST(a_lost_nonce_is_no_error_and_a_rejection_is),
        TEST(a_transaction_expires_before_the_lease_ends),
        TEST(the_log_is_in_fallback_while_the_primary_lacks_a_batch),
        TEST(the_least_balance_is_what_the_log_accepts_an_hour_later),
        TEST(a_write_pays_for_the_days_and_one_more),
        TEST(a_lease_is_renewed_when_a_quarter_is_used),
        TEST(the_fees_of_two_commits_are_kept_until_the_last_two_days),
        TEST(renewals_wait_for_their_time),
        TEST(the_status_says_how_long_the_money_lasts),
        TEST(a_quote_counts_packs_commits_and_copies),
        TEST(new_data_must_be_affordable_for_half_of_the_days),
        TEST(a_withdrawal_leaves_fees_and_the_rent_of_the_days),
        TEST(the_predicted_fees_are_enough_with_gas),
        TEST(an_offer_has_the_exact_gas_unless_the_transaction_is_exempt),
        TEST(a_payer_knows_the_time_and_the_rows_of_a_transfer),
        TEST(a_fetch_asks_for_its_leaves_and_puts_them_in_place),
        TEST(only_a_pack_that_the_log_lacks_is_not_found),
        TEST(a_small_pack_goes_to_all_nodes_and_one_is_enough),
        TEST(a_large_pack_goes_to_one_node_and_a_silent_one_comes_last),
        TEST(a_push_has_seven_rounds_with_doubling_pauses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
