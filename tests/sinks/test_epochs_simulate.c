/* link: --wrap=getrandom */
/* Committees that follow each other in the simulator (tests/support/sim/sim.h): six coordinators, of whom four are
 * drawn for each epoch, make batches, sign receipts and hand over, while one of them at a time is killed,
 * cannot reach the others, is put back to an older copy of its disk, or lies.  Nodes are paid for what they
 * keep: no receipt is lost, paid twice, or signed by a committee whose time is over.
 *
 * DSDN_SEED=n: one seed; DSDN_SEEDS=n: so many (1); DSDN_EPOCHS=n: so many epochs each (6); SIM_TRACE=1 tells
 * what happens. */
#include "tests/support/paid_world.h"
#include "tests/support/sim/sim.h"

#include "roles/duties/dealer.h"
#include "sinks/committee/applicant.h"
#include "sinks/publish/publisher.h"

#include <sys/random.h>

enum {
    COORDINATORS = 6,
    SEATS = 4,
    SLOT = 5000,
    WAKE_MS = 1000,
    ANSWER_MS = 3000,
    ASKS = 256,
    CALM_MS = 30 * 60 * 1000, /* until all is well, once nothing goes wrong any more */
    EPOCH_MS = 30 * 60 * 1000 /* for one, whatever goes wrong */
};

struct coordinator {
    struct sim *s;
    uint32_t number;
    struct path dir, copy;
    bool copied;
    struct dsdn_sign_key key, group;
    struct dsdn_share_lock lock;
    struct dsdn_follow *follow;
    struct dsdn_pool *pool;
    struct dsdn_signer_file *signer;
    struct dsdn_authority *authority;
    struct dsdn_publisher *publisher;
    struct dsdn_keyring *keyring;
    struct dsdn_seats *seats;
    struct dsdn_applicant *applicant;
    struct {
        uint64_t tag, late_ms;
    } asks[ASKS];
    struct dsdn_buffer answer, letter;
    struct { /* on its way into a block */
        bool open;
        struct dsdn_buffer blobs[2];
        uint32_t cnt;
        uint64_t due, height, lost;
    } post;
    bool lies, misdeals;
};

static struct primary primary;
static struct dsdn_genesis genesis;
static struct group group;
static struct coordinator all[COORDINATORS];
static struct speaker speakers[SPEAKERS];
static struct dsdn_batch_builder *builder;
static struct sim *now_playing; /* whose chance getrandom takes */
static bool calm;
static uint64_t epochs, restored_epoch;
static struct {
    uint64_t epochs, batches, receipts, lies, misdeals, kills, partitions, restores, late, refused;
} seen;

/* One seed decides everything, also the secrets. */
ssize_t __wrap_getrandom(void *out, size_t len, unsigned flags);
ssize_t __wrap_getrandom(void *out, size_t len, unsigned flags)
{
    (void)flags;
    sim_bytes(now_playing, out, len);
    return (ssize_t)len;
}

/* A process that dies leaves all that it wrote; what a power loss leaves is looked at elsewhere
 * (test_keyring, test_committee_turns). */
static int no_sync(void *self, int fd)
{
    return (void)self, (void)fd, 0;
}
static int no_sync_dir(void *self, const char *path)
{
    return (void)self, (void)path, 0;
}
static struct dsdn_io io;

static uint64_t unix_ms(const struct sim *s)
{
    return START * BLOCK_MS + s->now_ms;
}

static const struct dsdn_state *state_of(const struct coordinator *c)
{
    return dsdn_engine_state(dsdn_follow_engine(c->follow));
}

/* ---- a coordinator's life ---- */

static void on_lie(void *self, uint16_t id, struct dsdn_view sign, struct dsdn_view partial)
{
    (void)self, (void)id, (void)sign, (void)partial;
    seen.lies++;
}

static void on_bundles(void *self, struct dsdn_view bundles)
{
    (void)self, (void)bundles; /* here users tell all whom they reach */
}

static void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    struct coordinator *c = self;
    if (c->publisher) dsdn_publisher_applied(c->publisher, e, batch);
    if (c->applicant) need(dsdn_applicant_applied(c->applicant, dsdn_engine_state(e), &error));
}

static void open_log(struct coordinator *c)
{
    struct dsdn_pool_report kept;
    struct dsdn_signer_report locks;
    struct path log = sub(&c->dir, "log"), pool = sub(&c->dir, "pool"), lock = sub(&c->dir, "signed");
    struct dsdn_follow_options follow = {.catalogue = &dsdn_catalogue,
                                         .dir = log.text,
                                         .genesis = {genesis.bytes, genesis.len},
                                         .io = &io,
                                         .keep_direct = true,
                                         .checkpoint_every = 128,
                                         .no_index = true,
                                         .applied = on_applied,
                                         .self = c};
    need(dsdn_follow_open(&follow, &c->follow, NULL, &error));
    struct dsdn_pool_options waiting = {
        .io = &io, .path = pool.text, .catalogue = &dsdn_catalogue, .genesis = genesis.hash};
    need(dsdn_pool_open(&waiting, &c->pool, &kept, &error));
    struct dsdn_signer_options signer = {
        .io = &io, .path = lock.text, .genesis = genesis.hash, .key = &c->group};
    need(dsdn_signer_open(&signer, &c->signer, &locks, &error));
}

static void take_seats(struct coordinator *c)
{
    struct path ring = sub(&c->dir, "keyring");
    struct dsdn_seats_options seats = {.genesis = genesis.hash,
                                       .key = &c->key,
                                       .follow = c->follow,
                                       .signer = c->signer,
                                       .slot_ms = SLOT,
                                       .bundles = on_bundles,
                                       .lied = on_lie};
    c->seats = dsdn_seats_new(&seats);
    c->lock.key = &c->key;
    struct dsdn_keyring_options keyring = {
        .io = &io, .path = ring.text, .genesis = genesis.hash, .lock = &c->lock};
    need(dsdn_keyring_open(&keyring, &c->keyring, &error));
    for (uint32_t i = 0; i < SEATS; i++)
        if (dsdn_equal32(group.ids[i], c->key.public_key))
            need(dsdn_seats_take(c->seats, &group.shares[i], &error));
    const struct dsdn_frost_secret_share *share;
    for (uint32_t i = 0; (share = dsdn_keyring_share(c->keyring, i)); i++)
        need(dsdn_seats_take(c->seats, share, &error));
    struct dsdn_applicant_options applicant = {.genesis = genesis.hash,
                                               .key = &c->key,
                                               .address = "coordinator.example:45850",
                                               .keyring = c->keyring,
                                               .seats = c->seats};
    c->applicant = dsdn_applicant_new(&applicant);
    assert_non_null(c->applicant);
}

static void start(void *self, struct sim *s, uint32_t number)
{
    struct coordinator *c = self;
    struct path scratch = sub(&c->dir, "copy");
    c->s = s;
    c->number = number;
    open_log(c);
    take_seats(c);
    struct dsdn_authority_options authority = {.sign = dsdn_notary_sign,
                                               .signer = dsdn_seats_notary(c->seats)};
    c->authority = dsdn_authority_new(&authority);
    struct dsdn_publisher_options publisher = {.catalogue = &dsdn_catalogue,
                                               .genesis = {genesis.bytes, genesis.len},
                                               .io = &io,
                                               .scratch = scratch.text,
                                               .pool = c->pool,
                                               .signer = c->signer,
                                               .key = &c->group,
                                               .authority = c->authority,
                                               .limits = {.delay_ms = 1000, .idle_ms = 20000},
                                               .group = true,
                                               .fresh_lock = dsdn_signer_fresh(c->signer)};
    need(dsdn_publisher_new(&publisher, &c->publisher, &error));
    if (c->post.open) dsdn_publisher_posting(c->publisher);
    memset(c->asks, 0, sizeof c->asks);
    sim_wake(s, number, s->now_ms + 1 + sim_below(s, WAKE_MS));
}

static void stop(void *self, struct sim *s, uint32_t number)
{
    struct coordinator *c = self;
    (void)s, (void)number;
    dsdn_applicant_free(c->applicant);
    dsdn_seats_free(c->seats);
    dsdn_keyring_close(c->keyring);
    dsdn_publisher_free(c->publisher);
    dsdn_authority_free(c->authority);
    dsdn_signer_close(c->signer);
    dsdn_pool_close(c->pool);
    dsdn_follow_close(c->follow);
    c->applicant = NULL;
    c->publisher = NULL;
    c->follow = NULL;
}

/* ---- what it reads and says ---- */

static void read_primary(struct coordinator *c)
{
    struct dsdn_follow_event e;
    uint64_t want;
    char text[1024];
    while ((want = dsdn_follow_want(c->follow)) <= primary.now) {
        struct dsdn_da_height h = primary_height(&primary, want);
        need(dsdn_follow_height(c->follow, &h, &error));
        for (uint32_t i = 0; i < h.blob_cnt; i++)
            dsdn_signer_saw(c->signer, c->follow, h.blobs[i].bytes, h.blobs[i].len, want, h.time_ms, LAG);
    }
    while (dsdn_follow_event(c->follow, &e)) {
        if (e.kind != DSDN_FOLLOW_EVIDENCE && e.kind != DSDN_FOLLOW_ALARM && e.kind != DSDN_FOLLOW_HALTED)
            continue;
        dsdn_error_format(&e.error, text, sizeof text);
        fail_msg("seed %" PRIu64 ", coordinator %u, %s: %s", c->s->seed, c->number,
                 dsdn_follow_event_name(e.kind), text);
    }
    dsdn_seats_look(c->seats, unix_ms(c->s));
    struct dsdn_seats_view here = dsdn_seats_view(c->seats);
    memset(c->group.public_key, 0, 32);
    if (here.members) memcpy(c->group.public_key, here.members->group_key, 32);
}

struct letter {
    uint8_t answer, zero[7];
    uint64_t tag;
};

static void post_letter(struct coordinator *c, uint32_t to, bool answer, uint64_t tag, struct dsdn_view a,
                        struct dsdn_view b)
{
    struct letter letter = {.answer = answer, .tag = tag};
    c->letter.len = 0;
    need(dsdn_buffer_add(&c->letter, (const uint8_t *)&letter, sizeof letter, &error));
    need(dsdn_buffer_add(&c->letter, a.bytes, a.len, &error));
    if (b.len) need(dsdn_buffer_add(&c->letter, b.bytes, b.len, &error));
    sim_send(c->s, c->number, to, c->letter.bytes, c->letter.len);
}

static void hear(struct coordinator *c, struct dsdn_view message)
{
    need(dsdn_seats_hear(c->seats, message, unix_ms(c->s), &c->answer, &error));
    if (!c->lies || !c->answer.len || c->answer.bytes[5] != DSDN_MEMBER_PARTIAL) return;
    struct dsdn_member_message said;
    c->answer.bytes[DSDN_MEMBER_HEAD_LEN + 3] ^= 1;
    need(dsdn_member_read(c->answer.bytes, c->answer.len, &said, &error));
    dsdn_member_write(&said, &c->key, c->answer.bytes);
}

static void ask(struct coordinator *c, const struct dsdn_lead_out *out, uint64_t now)
{
    uint32_t to = 0, i = 0;
    if (dsdn_equal32(out->key, c->key.public_key)) {
        const uint64_t tag = out->tag;
        c->letter.len = 0;
        need(dsdn_buffer_add(&c->letter, out->head.bytes, out->head.len, &error));
        if (out->body.len) need(dsdn_buffer_add(&c->letter, out->body.bytes, out->body.len, &error));
        hear(c, (struct dsdn_view){c->letter.bytes, c->letter.len});
        dsdn_lead_hear(dsdn_seats_lead(c->seats), tag, (struct dsdn_view){c->answer.bytes, c->answer.len},
                       now);
        return;
    }
    while (!dsdn_equal32(all[to].key.public_key, out->key)) to++;
    while (i < ASKS && c->asks[i].late_ms) i++;
    assert_true(i < ASKS);
    c->asks[i].tag = out->tag;
    c->asks[i].late_ms = now + ANSWER_MS;
    post_letter(c, to, false, out->tag, out->head, out->body);
}

static void sign_on(struct coordinator *c)
{
    struct dsdn_lead *lead = dsdn_seats_lead(c->seats);
    struct dsdn_lead_out out;
    struct dsdn_lead_end end;
    struct dsdn_batch batch;
    uint32_t receipts = 0;
    uint64_t now = c->s->now_ms + 1;
    for (uint32_t i = 0; i < ASKS; i++)
        if (c->asks[i].late_ms && now >= c->asks[i].late_ms) {
            c->asks[i].late_ms = 0;
            dsdn_lead_lost(lead, c->asks[i].tag, now);
        }
    need(dsdn_seats_work(c->seats, dsdn_publisher_proposal(c->publisher), unix_ms(c->s), now, &error));
    while (dsdn_lead_next(lead, now, &out)) ask(c, &out, now);
    while (dsdn_seats_ended(c->seats, now, &end, &receipts)) {
        if (!end.good) continue;
        c->letter.len = 0;
        need(dsdn_buffer_add(&c->letter, end.work.body.bytes, end.work.body.len, &error));
        memcpy(c->letter.bytes + DSDN_HEADER_LEN, end.signature, 64);
        need(dsdn_batch_decode(c->letter.bytes, c->letter.len, &batch, &error));
        need(dsdn_publisher_signed(c->publisher, &batch, &error));
    }
    if (receipts) dsdn_authority_anew(c->authority);
}

/* ---- what it posts ---- */

/* Two ways to come without a share to one's seat: to be put back to an older copy of one's disk, for that
 * epoch and the next, and to be lied to in the ceremony of the next epoch and not be there to complain.  A
 * committee of four can do with one such member, so each has epochs of its own. */
static bool may_restore(uint64_t epoch)
{
    return epoch % 4 == 2;
}
static bool may_misdeal(uint64_t epoch)
{
    return epoch % 4 == 0;
}

/* One who lies in a ceremony sends somebody a share that is none. */
static bool misdeal(struct coordinator *c)
{
    const struct dsdn_state *s = state_of(c);
    struct dsdn_dealing now;
    uint8_t random[32];
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    if (!c->misdeals || !may_misdeal(dsdn_head(s)->authority_epoch) ||
        dsdn_keyring_random(c->keyring, dsdn_head(s)->authority_epoch + 1, true, random, NULL) ||
        dsdn_dealing_look(s, &c->key, random, &now) != DSDN_DEALING_SAYS ||
        now.event != dsdn_EVENT_dkg_round2_published)
        return false;
    uint32_t nonce = dsdn_sys_nonce_find(s, c->key.public_key);
    now.payload[now.len - 1] ^= 1;
    dsdn_batch_builder_reset(builder);
    need(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_DIRECT, c->key.public_key,
                                  nonce == DSDN_NO_ROW ? 1 : dsdn_sys_nonce_at(s, nonce)->highest + 1, 0,
                                  &error));
    need(dsdn_batch_builder_event(builder, dsdn_event_table.events[now.event].type, 1, now.payload, now.len,
                                  &error));
    need(dsdn_batch_builder_end(builder, genesis.hash, &c->key, &error));
    need(dsdn_batch_builder_finish(builder, &header, NULL, &batch, &error));
    struct dsdn_buffer *blob = &c->post.blobs[c->post.cnt++];
    need(dsdn_buffer_add(blob, (const uint8_t *)"DSDD", 4, &error));
    need(dsdn_buffer_add(blob, genesis.hash, 32, &error));
    need(dsdn_buffer_add(blob, batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN, &error));
    c->misdeals = false;
    seen.misdeals++;
    return true;
}

static void post(struct coordinator *c, const struct dsdn_publisher_view *view)
{
    struct dsdn_view blob;
    if (c->post.open && (c->post.height ? primary.now >= c->post.height : primary.now >= c->post.lost)) {
        dsdn_publisher_posted(c->publisher, c->post.height);
        c->post.open = false;
    }
    if (c->post.open) return;
    c->post.cnt = 0;
    c->post.blobs[0].len = c->post.blobs[1].len = 0;
    if (dsdn_publisher_post(c->publisher, view, &blob, 1, 1 << 20))
        need(dsdn_buffer_add(&c->post.blobs[c->post.cnt++], blob.bytes, blob.len, &error));
    if (!misdeal(c)) {
        need(dsdn_applicant_word(c->applicant, state_of(c), primary.now, unix_ms(c->s), &blob, &error));
        if (blob.len) {
            need(dsdn_buffer_add(&c->post.blobs[c->post.cnt++], blob.bytes, blob.len, &error));
            dsdn_applicant_said(c->applicant, primary.now);
        }
    }
    if (!c->post.cnt) return;
    c->post.open = true;
    c->post.height = 0;
    c->post.due = !calm && sim_chance(c->s, 300) ? 0 : primary.now + 1 + sim_below(c->s, 2);
    c->post.lost = primary.now + 4;
}

static void wake(void *self, struct sim *s, uint32_t number)
{
    struct coordinator *c = self;
    read_primary(c);
    struct dsdn_publisher_view view = dsdn_publisher_look(c->follow, primary.now, unix_ms(s), false);
    view.leads = dsdn_seats_view(c->seats).leads;
    need(dsdn_publisher_step(c->publisher, &view, &error));
    sign_on(c);
    post(c, &view);
    need(dsdn_follow_sync(c->follow, &error));
    sim_wake(s, number, s->now_ms + WAKE_MS / 2 + sim_below(s, WAKE_MS));
}

static void message(void *self, struct sim *s, uint32_t number, uint32_t from, const uint8_t *bytes,
                    size_t len)
{
    struct coordinator *c = self;
    struct letter letter;
    (void)number;
    memcpy(&letter, bytes, sizeof letter);
    const struct dsdn_view said = {bytes + sizeof letter, len - sizeof letter};
    read_primary(c);
    if (letter.answer) {
        for (uint32_t i = 0; i < ASKS; i++)
            if (c->asks[i].tag == letter.tag) c->asks[i].late_ms = 0;
        dsdn_lead_hear(dsdn_seats_lead(c->seats), letter.tag, said, s->now_ms + 1);
        sign_on(c);
        return;
    }
    hear(c, said);
    if (c->answer.len)
        post_letter(c, from, true, letter.tag, (struct dsdn_view){c->answer.bytes, c->answer.len},
                    (struct dsdn_view){NULL, 0});
}

static const struct sim_host_ops ops = {start, stop, message, wake};

/* ---- the world ---- */

static void next_block(void *self)
{
    struct sim *s = self;
    primary_block(&primary);
    for (uint32_t i = 0; i < COORDINATORS; i++) {
        struct coordinator *c = &all[i];
        if (!c->post.open || !c->post.due || c->post.height || c->post.due > primary.now) continue;
        for (uint32_t k = 0; k < c->post.cnt; k++)
            primary_blob(&primary, c->post.blobs[k].bytes, c->post.blobs[k].len);
        c->post.height = primary.now;
    }
    sim_at(s, s->now_ms + BLOCK_MS, (sim_action){next_block, s});
}

static const struct coordinator *somebody(struct sim *s)
{
    for (uint32_t i = sim_below(s, COORDINATORS);; i = (i + 1) % COORDINATORS)
        if (all[i].follow && !s->hosts[i].side) return &all[i];
}

/* A member who asks for a receipt that nobody owes, or for another sum, gets no signature. */
static void ask_for_too_much(struct sim *s)
{
    const struct coordinator *c = somebody(s);
    struct dsdn_seats_view here = dsdn_seats_view(c->seats);
    uint8_t body[33] = {0}, head[DSDN_MEMBER_HEAD_LEN], whole[DSDN_MEMBER_HEAD_LEN + sizeof body];
    struct dsdn_member_message m = {.kind = DSDN_MEMBER_COMMIT, .body = {body, sizeof body}};
    struct dsdn_walk w;
    if (!here.members) return;
    dsdn_receipts_by_state(&w, state_of(c), DSDN_RECEIPT_OPEN);
    uint32_t open = dsdn_walk_next(&w);
    if (open == DSDN_NO_ROW)
        sim_bytes(s, body, 32);
    else
        memcpy(body, dsdn_receipt_at(state_of(c), open)->receipt, 32);
    for (uint32_t i = 0; i < here.members->threshold; i++) body[32] |= (uint8_t)(1u << i);
    m.from = here.members->list[here.place].id;
    m.about = (struct dsdn_signing){.subject = DSDN_SUBJECT_RECEIPT,
                                    .leader = m.from,
                                    .epoch = here.members->epoch,
                                    .sequence = dsdn_head(state_of(c))->sequence};
    sim_bytes(s, m.about.digest, 32);
    memcpy(m.genesis, genesis.hash, 32);
    dsdn_member_write(&m, &c->key, head);
    memcpy(whole, head, sizeof head);
    memcpy(whole + sizeof head, body, sizeof body);
    for (uint32_t i = 0; i < COORDINATORS; i++) {
        if (!all[i].follow) continue;
        need(dsdn_seats_hear(all[i].seats, (struct dsdn_view){whole, sizeof whole}, unix_ms(s),
                             &all[i].answer, &error));
        if (!all[i].answer.len) continue; /* it has no seat there */
        assert_true(all[i].answer.bytes[5] == DSDN_MEMBER_REFUSED ||
                    all[i].answer.bytes[5] == DSDN_MEMBER_WAITS);
        seen.refused++;
    }
}

/* Owner, operator and nodes say what there is to say by the log of some coordinator, to all whom they reach.
 */
static void next_words(void *self)
{
    struct sim *s = self;
    const struct coordinator *by = somebody(s);
    const struct dsdn_state *state = state_of(by);
    uint64_t now = unix_ms(s);
    for (int i = 0; i < SPEAKERS; i++) {
        struct speaker *w = &speakers[i];
        struct dsdn_header header = {.sequence = 0};
        struct dsdn_view batch;
        uint32_t row = dsdn_sys_nonce_find(state, w->key.public_key);
        uint64_t used = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(state, row)->highest;
        if (w->nonce > used && now < w->said_ms + 120000) continue;
        if (i >= KEEPERS && used) continue; /* these say one thing */
        if (i < KEEPERS && dsdn_node_find(state, w->key.public_key) == DSDN_NO_ROW) continue;
        dsdn_batch_builder_reset(builder);
        w->nonce = used + 1;
        need(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, w->key.public_key, w->nonce, 0, &error));
        if (i == OWNER)
            put_owner(builder, w->key.public_key);
        else if (i == OPERATOR)
            put_nodes(builder, &genesis, speakers, w->nonce);
        else if (!put_keeper(builder, state, w, speakers[OWNER].key.public_key, now, !calm)) {
            w->nonce = used;
            continue;
        }
        need(dsdn_batch_builder_end(builder, genesis.hash, &w->key, &error));
        need(dsdn_batch_builder_finish(builder, &header, NULL, &batch, &error));
        w->said_ms = now;
        for (uint32_t k = 0; k < COORDINATORS; k++) {
            uint8_t id[32];
            size_t length;
            if (all[k].follow && !s->hosts[k].side)
                (void)dsdn_pool_offer(all[k].pool, dsdn_follow_engine(all[k].follow), now,
                                      batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN,
                                      &length, id, NULL);
        }
    }
    sim_at(s, s->now_ms + 5000, (sim_action){next_words, s});
}

/* Puts a dead coordinator back to an older copy of its disk, if there is one; else copies it. */
static void restore(struct coordinator *c, uint64_t epoch)
{
    if (!c->copied) {
        copy_dir(&c->dir, &c->copy);
        c->copied = true;
    } else if (may_restore(epoch) && epoch != restored_epoch) {
        scratch_remove(&c->dir);
        copy_dir(&c->copy, &c->dir);
        scratch_remove(&c->copy);
        c->copied = false;
        restored_epoch = epoch;
        seen.restores++;
    }
}

/* One at a time: so many may be. */
static void next_trouble(void *self)
{
    struct sim *s = self;
    for (uint32_t i = 0; i < COORDINATORS; i++) {
        if (!all[i].follow) sim_start(s, i);
        sim_partition(s, i, 0);
        all[i].lies = all[i].misdeals = false;
    }
    ask_for_too_much(s);
    if (calm) return;
    struct coordinator *c = &all[sim_below(s, COORDINATORS)];
    uint64_t epoch = dsdn_head(state_of(c))->authority_epoch;
    switch (sim_below(s, 8)) {
    case 0:
    case 1:
        sim_kill(s, c->number);
        seen.kills++;
        break;
    case 2:
        sim_kill(s, c->number);
        restore(c, epoch);
        break;
    case 3:
        sim_partition(s, c->number, 1);
        seen.partitions++;
        break;
    case 4: c->lies = true; break;
    case 5: c->misdeals = true; break; /* it costs stake */
    default: break;
    }
    sim_at(s, s->now_ms + 5000 + sim_below(s, 60000), (sim_action){next_trouble, s});
}

static bool reached(void *self)
{
    (void)self;
    const struct coordinator *c = somebody(now_playing);
    return dsdn_head(state_of(c))->authority_epoch >= epochs;
}

/* Nobody is behind, and nothing that was collected waits for its pay. */
static bool finished(void *self)
{
    struct dsdn_walk w;
    (void)self;
    for (uint32_t i = 0; i < COORDINATORS; i++)
        if (!all[i].follow || dsdn_follow_want(all[i].follow) <= primary.now) return false;
    for (uint8_t state = DSDN_RECEIPT_OPEN; state < DSDN_RECEIPT_PAID; state++) {
        dsdn_receipts_by_state(&w, state_of(&all[0]), state);
        if (dsdn_walk_next(&w) != DSDN_NO_ROW) return false;
    }
    return true;
}

/* Who is up, has a seat and could sign, and how far the ceremony of the next committee is; then, for the
 * eyes, what happens in the next minute. */
static void tell_why(struct sim *s)
{
    const struct dsdn_state *state = state_of(somebody(s));
    uint32_t row = dsdn_ceremony_find(state, "\0");
    print_message("block %" PRIu64 ", batch %" PRIu64 ", epoch %" PRIu64 ", next %" PRIu64 "; ceremony %d\n",
                  primary.now, dsdn_head(state)->sequence, dsdn_head(state)->authority_epoch,
                  dsdn_head(state)->next_epoch, row == DSDN_NO_ROW ? 0 : dsdn_ceremony_at(state, row)->state);
    for (uint32_t i = 0; i < COORDINATORS; i++) {
        const struct coordinator *c = &all[i];
        uint32_t validator = dsdn_sys_validator_find(state, c->key.public_key),
                 node = dsdn_node_find(state, c->key.public_key);
        struct dsdn_seats_view here = {.members = NULL};
        if (c->follow) here = dsdn_seats_view(c->seats);
        print_message("%u: %s, side %d, waits for block %" PRIu64 ", %s %u of epoch %" PRIu64
                      "%s; validator %d, node %d, lies %d %d\n",
                      i, c->follow ? "up" : "down", (int)s->hosts[i].side,
                      c->follow ? dsdn_follow_want(c->follow) : 0, here.members ? "seat" : "no seat",
                      here.place, here.members ? here.members->epoch : 0, here.leads ? ", leads" : "",
                      validator == DSDN_NO_ROW ? -1 : dsdn_sys_validator_at(state, validator)->status,
                      node == DSDN_NO_ROW ? -1 : dsdn_node_at(state, node)->status, c->lies, c->misdeals);
    }
    s->print = true;
    (void)sim_run(s, s->now_ms + 60000, NULL, NULL);
}

/* ---- afterwards ---- */

static void audit(struct coordinator *c, uint8_t root[32])
{
    struct dsdn_engine *e;
    struct dsdn_prepared p = {.bundles = NULL};
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_roots roots;
    struct books b = {.paid = NULL};
    need(dsdn_engine_new(&dsdn_catalogue, NULL, &e, &error));
    need(dsdn_engine_genesis(e, genesis.bytes, genesis.len, &error));
    for (uint64_t n = 0, end = dsdn_head(state_of(c))->sequence; n < end; n++) {
        struct dsdn_record record;
        need(dsdn_store_read(dsdn_follow_store(c->follow), n, &buffer, &record, &error));
        need(dsdn_prepare(&p, &dsdn_catalogue, dsdn_engine_seed(e), record.batch, record.len, &error));
        need(dsdn_engine_judge(e, &p, NULL, &error));
        need(dsdn_engine_apply(e, &p, &error));
        b.epoch = p.batch.header.committee_epoch;
        for (uint32_t op = 0; op < p.op_cnt; op++) book(&b, &p, op, p.batch.header.time_ms);
    }
    need(dsdn_engine_root(e, 1, &roots, &error));
    memcpy(root, roots.state, 32);
    if (b.made != b.paid_cnt || b.made != b.signed_cnt)
        fail_msg("%" PRIu64 " receipts were made, %" PRIu64 " signed, %" PRIu64 " paid", b.made, b.signed_cnt,
                 b.paid_cnt);
    assert_true(b.made >= epochs && seen.refused); /* somebody was paid in every epoch, about */
    seen.epochs += b.epoch;
    seen.batches += dsdn_head(state_of(c))->sequence;
    seen.receipts += b.made;
    seen.late += b.late;
    free(b.paid);
    dsdn_prepared_free(&p);
    dsdn_buffer_free(&buffer);
    dsdn_engine_free(e);
}

static void people(struct sim *s)
{
    struct dsdn_sign_key keys[COORDINATORS];
    struct dsdn_sign_key said[SPEAKERS];
    memcpy(keys, group.keys, SEATS * sizeof *keys);
    for (uint32_t i = SEATS; i < COORDINATORS; i++) key_make(&keys[i], (uint8_t)(60 + i));
    qsort(keys, COORDINATORS, sizeof *keys, by_key);
    memset(speakers, 0, sizeof speakers);
    for (int i = 0; i < SPEAKERS; i++) {
        key_make(&speakers[i].key, (uint8_t)(80 + i));
        said[i] = speakers[i].key;
    }
    if (memcmp(said[OWNER].public_key, said[OPERATOR].public_key, 32) >
        0) { /* accounts stand in their order */
        struct dsdn_sign_key other = said[OWNER];
        speakers[OWNER].key = said[OWNER] = said[OPERATOR];
        speakers[OPERATOR].key = said[OPERATOR] = other;
    }
    world_genesis(&genesis, &group, keys, COORDINATORS, said);
    memset(all, 0, sizeof all);
    for (uint32_t i = 0; i < COORDINATORS; i++) {
        all[i].dir = scratch_make();
        all[i].copy = scratch_make();
        scratch_remove(&all[i].copy);
        all[i].key = keys[i];
        sim_host(s, &ops, &all[i]);
    }
}

static void play(uint64_t seed)
{
    struct sim *s = now_playing = sim_new(seed);
    uint8_t root[32], other[32];
    struct dsdn_roots roots;
    memset(&primary, 0, sizeof primary);
    calm = false;
    restored_epoch = 0;
    group_make(&group, SEATS, 3);
    primary_block(&primary);
    sim_links(s, (struct sim_link){.delay_ms = 5, .jitter_ms = 50, .drop_bps = 50});
    people(s);
    sim_at(s, BLOCK_MS, (sim_action){next_block, s});
    next_words(s);
    sim_at(s, 60000, (sim_action){next_trouble, s}); /* the first batch takes all members */
    for (uint64_t epoch = epochs, i = 1; i <= epoch; i++) {
        epochs = i;
        if (!sim_run(s, s->now_ms + EPOCH_MS, reached, NULL)) {
            tell_why(s);
            fail_msg("seed %" PRIu64 ": epoch %" PRIu64 " does not come", seed, i);
        }
        if (i % 20 == 0 && i < epoch) print_message("seed %" PRIu64 ": epoch %" PRIu64 "\n", seed, i);
    }
    calm = true;
    if (!sim_run(s, s->now_ms + CALM_MS, finished, NULL))
        fail_msg("seed %" PRIu64 ": a receipt is not paid", seed);
    audit(&all[0], root);
    for (uint32_t i = 0; i < COORDINATORS; i++) {
        need(dsdn_engine_root(dsdn_follow_engine(all[i].follow), 1, &roots, &error));
        memcpy(other, roots.state, 32);
        assert_memory_equal(root, other, 32);
    }
    for (uint32_t i = 0; i < COORDINATORS; i++) {
        sim_kill(s, i);
        scratch_remove(&all[i].dir);
        if (all[i].copied) scratch_remove(&all[i].copy);
        dsdn_buffer_free(&all[i].answer);
        dsdn_buffer_free(&all[i].letter);
        for (int k = 0; k < 2; k++) dsdn_buffer_free(&all[i].post.blobs[k]);
    }
    sim_free(s);
    primary_free(&primary);
    dsdn_genesis_free(&genesis);
}

static void committees(void **state)
{
    const char *one = getenv("DSDN_SEED"), *many = getenv("DSDN_SEEDS"), *long_ = getenv("DSDN_EPOCHS");
    uint64_t first = one ? strtoull(one, NULL, 10) : 0, cnt = one || !many ? 1 : strtoull(many, NULL, 10);
    uint64_t each = long_ ? strtoull(long_, NULL, 10) : 6;
    (void)state;
    io = dsdn_io_system;
    io.fsync = no_sync;
    io.sync_dir = no_sync_dir;
    builder = dsdn_batch_builder_new();
    chunk_make();
    for (uint64_t seed = first; seed < first + cnt; seed++) {
        epochs = each;
        play(seed);
        print_message("seed %" PRIu64 ": %" PRIu64 " epochs, %" PRIu64 " batches, %" PRIu64
                      " receipts made and paid, %" PRIu64 " signed by the committee before, %" PRIu64
                      " lies, %" PRIu64 " in a ceremony, %" PRIu64 " kills, %" PRIu64 " partitions, %" PRIu64
                      " put back to a copy\n",
                      seed, seen.epochs, seen.batches, seen.receipts, seen.late, seen.lies, seen.misdeals,
                      seen.kills, seen.partitions, seen.restores);
        memset(&seen, 0, sizeof seen);
    }
    dsdn_batch_builder_free(builder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(committees)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
