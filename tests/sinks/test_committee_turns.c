/* Members of a committee in the simulator (tests/support/sim/sim.h): they make, sign and post batches by turns while
 * they are killed, lose power, hang, cannot reach each other, and one lies.  The log goes on, all have the
 * same one, nobody signs a second batch for a place while the first may count, and what was acknowledged is
 * in the log in the end.  What they keep of each other's signatures convicts who broke the rules, and nobody
 * else.
 *
 * DSDN_SEED=n: one seed; DSDN_SEEDS=n: so many; SIM_TRACE=1 tells what happens. */
#include "tests/support/committee_util.h"
#include "tests/support/sim/disk.h"

#include "sinks/committee/accuse.h"
#include "sinks/committee/ballot.h"
#include "sinks/committee/lead.h"
#include "sinks/committee/stand.h"
#include "sinks/publish/publisher.h"
#include "tests/support/follow_util.h"

enum {
    PLACES = 4,
    SLOT = 5000,
    WAKE_MS = 500,
    ANSWER_MS = 3000,
    TROUBLE_MS = 20 * 60 * 1000, /* so long things go wrong ... */
    CALM_MS = 15 * 60 * 1000,    /* ... and so long it may take until all is well */
    ASKS = 256,
    ACCEPTED = 256,
    SEQUENCES = 4096
};

struct member {
    struct sim *s;
    uint32_t number;
    struct sim_disk disk;
    char scratch[2 * PATH_MAX];
    struct dsdn_follow *follow;
    struct dsdn_pool *pool;
    struct dsdn_signer_file *signer;
    struct dsdn_publisher *publisher;
    struct dsdn_ballot *ballot;
    struct dsdn_seat_subject subjects[1];
    struct dsdn_seat *seat;
    struct dsdn_member_record *record;
    struct dsdn_lead *lead;
    struct dsdn_members members;
    uint32_t session;
    uint64_t session_next;
    struct {
        uint64_t tag, late_ms;
    } asks[ASKS];
    struct dsdn_buffer answer, letter;
    struct { /* on its way into a block */
        bool open;
        struct dsdn_buffer blob;
        uint64_t due, height, lost;
    } post;
    enum {
        HONEST,
        BAD_PARTIALS,
        BINDS_ONE, /* as leader has one member sign, and no other: that one may sign nothing else ... */
        SIGNS_ALL  /* ... but signs whatever it is asked to */
    } lies;
    struct { /* what it signed, ever */
        uint8_t digest[32];
        uint64_t origin;
    } said[SEQUENCES];
};

static struct net net;
static struct group group;
static struct member members[PLACES];
static struct {
    int user;
    uint64_t nonce;
} accepted[ACCEPTED];
static uint32_t accepted_cnt;
static bool calm;
static struct {
    uint64_t batches, signatures, kills, losses, lies, bound, resigned, posts, gone,
        convicted[3]; /* by kind */
} seen;

static uint64_t unix_ms(const struct member *m)
{
    return START * BLOCK_MS + m->s->now_ms;
}

/* ---- a member's life ---- */

static const char *path_in(const struct member *m, const char *name, char out[2 * PATH_MAX])
{
    snprintf(out, 2 * PATH_MAX, "%s/%s", m->disk.dir.text, name);
    return out;
}

static void on_lie(void *self, uint16_t id, struct dsdn_view sign, struct dsdn_view partial)
{
    const struct member *m = self;
    uint16_t who;
    assert_int_equal(members[dsdn_members_place(&group.members, id)].lies, BAD_PARTIALS);
    assert_true(dsdn_partial_lies(&m->members, sign, partial, &who));
    seen.lies++;
}

static int look_ready(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                      struct dsdn_buffer *body, enum dsdn_seat_word *word, struct dsdn_error *why)
{
    const struct dsdn_stand stand = {.height = UINT64_MAX};
    (void)self, (void)ask, (void)time_ms;
    *word = DSDN_SEAT_YES;
    return dsdn_stand_write(&stand, body, why);
}

static int say_yes(void *self, const struct dsdn_member_message *ask, uint64_t time_ms,
                   enum dsdn_seat_word *word, struct dsdn_error *why)
{
    (void)self, (void)ask, (void)time_ms, (void)why;
    *word = DSDN_SEAT_YES;
    return 0;
}

static void member_start(void *self, struct sim *s, uint32_t number)
{
    struct member *m = self;
    char path[2 * PATH_MAX];
    struct dsdn_pool_report kept;
    struct dsdn_signer_report locks;
    static struct dsdn_sign_key group_key;
    m->s = s;
    m->number = number;
    memcpy(group_key.public_key, group.members.group_key, 32);
    struct dsdn_follow_options follow = {.catalogue = &dsdn_catalogue,
                                         .dir = path_in(m, "log", path),
                                         .genesis = {net.genesis.bytes, net.genesis.len},
                                         .io = &m->disk.fault->io,
                                         .keep_direct = true,
                                         .checkpoint_every = 16,
                                         .no_index = true};
    need(dsdn_follow_open(&follow, &m->follow, NULL, &error));
    struct dsdn_pool_options pool = {.io = &m->disk.fault->io,
                                     .path = path_in(m, "pool", path),
                                     .catalogue = &dsdn_catalogue,
                                     .genesis = net.genesis.hash};
    need(dsdn_pool_open(&pool, &m->pool, &kept, &error));
    struct dsdn_signer_options signer = {.io = &m->disk.fault->io,
                                         .path = path_in(m, "signed", path),
                                         .genesis = net.genesis.hash,
                                         .key = &group_key};
    need(dsdn_signer_open(&signer, &m->signer, &locks, &error));
    path_in(m, "copy", m->scratch);
    struct dsdn_publisher_options publisher = {.catalogue = &dsdn_catalogue,
                                               .genesis = {net.genesis.bytes, net.genesis.len},
                                               .io = &dsdn_io_system,
                                               .scratch = m->scratch,
                                               .pool = m->pool,
                                               .signer = m->signer,
                                               .key = &group_key,
                                               .limits = {.delay_ms = 1000, .idle_ms = 30000},
                                               .group = true,
                                               .fresh_lock = locks.fresh};
    need(dsdn_publisher_new(&publisher, &m->publisher, &error));
    if (m->post.open) dsdn_publisher_posting(m->publisher);
    struct dsdn_ballot_options ballot = {
        .follow = m->follow, .signer = m->signer, .members = &m->members, .slot_ms = SLOT};
    m->ballot = dsdn_ballot_new(&ballot);
    m->subjects[0] = m->lies == SIGNS_ALL ? (struct dsdn_seat_subject){look_ready, say_yes, say_yes, NULL}
                                          : dsdn_ballot_subject(m->ballot);
    struct dsdn_seat_options seat = {.genesis = net.genesis.hash,
                                     .key = &group.keys[number],
                                     .share = &group.shares[number],
                                     .subjects = m->subjects,
                                     .subject_cnt = 1};
    m->seat = dsdn_seat_new(&seat);
    need(
        dsdn_member_record_open(path_in(m, "members", path), net.genesis.hash, 64 << 20, &m->record, &error));
    struct dsdn_lead_options lead = {.genesis = net.genesis.hash,
                                     .key = &group.keys[number],
                                     .record = m->record,
                                     .lied = on_lie,
                                     .self = m};
    m->lead = dsdn_lead_new(&lead);
    m->session = 0;
    memset(m->asks, 0, sizeof m->asks);
    sim_wake(s, number, s->now_ms + 1 + sim_below(s, WAKE_MS));
}

static void member_stop(void *self, struct sim *s, uint32_t number)
{
    struct member *m = self;
    (void)s, (void)number;
    dsdn_lead_free(m->lead);
    dsdn_member_record_close(m->record);
    dsdn_seat_free(m->seat);
    dsdn_ballot_free(m->ballot);
    dsdn_publisher_free(m->publisher);
    dsdn_signer_close(m->signer);
    dsdn_pool_close(m->pool);
    dsdn_follow_close(m->follow);
    m->follow = NULL;
}

static void crash(struct member *m, bool power)
{
    if (!m->follow) return;
    sim_kill(m->s, m->number);
    sim_disk_crash(m->s, &m->disk, power);
    seen.kills++;
    seen.losses += power;
}

/* ---- what it reads ---- */

static void read_primary(struct member *m)
{
    static struct dsdn_da_blob blobs[BLOBS_MAX];
    struct dsdn_da_height h;
    struct dsdn_follow_event e;
    uint64_t want;
    char text[1024];
    while ((want = dsdn_follow_want(m->follow)) <= net.now) {
        net_height(&net, want, &h, blobs);
        need(dsdn_follow_height(m->follow, &h, &error));
        for (uint32_t i = 0; i < h.blob_cnt; i++)
            dsdn_signer_saw(m->signer, m->follow, blobs[i].bytes, blobs[i].len, want, h.time_ms, LAG);
    }
    while (dsdn_follow_event(m->follow, &e)) {
        seen.batches += e.kind == DSDN_FOLLOW_APPLIED && !e.known;
        if (e.kind != DSDN_FOLLOW_EVIDENCE && e.kind != DSDN_FOLLOW_ALARM && e.kind != DSDN_FOLLOW_HALTED)
            continue;
        dsdn_error_format(&e.error, text, sizeof text);
        fail_msg("seed %" PRIu64 ", member %u, %s: %s", m->s->seed, m->number, dsdn_follow_event_name(e.kind),
                 text);
    }
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(m->follow));
    assert_true(dsdn_members_read(s, group.members.group_key, &m->members));
}

/* ---- what they say to each other ---- */

struct letter {
    uint8_t answer, zero[7];
    uint64_t tag;
};

static void post_letter(struct member *m, uint32_t to, bool answer, uint64_t tag, struct dsdn_view a,
                        struct dsdn_view b)
{
    struct letter letter = {.answer = answer, .tag = tag};
    m->letter.len = 0;
    need(dsdn_buffer_add(&m->letter, (const uint8_t *)&letter, sizeof letter, &error));
    need(dsdn_buffer_add(&m->letter, a.bytes, a.len, &error));
    if (b.len) need(dsdn_buffer_add(&m->letter, b.bytes, b.len, &error));
    sim_send(m->s, m->number, to, m->letter.bytes, m->letter.len);
}

/* A partial signature is the only thing that binds a member: for one batch of a place, unless the first is
 * dead. */
static void watch(struct member *m, const struct dsdn_buffer *answer)
{
    struct dsdn_member_message said;
    if (dsdn_member_read(answer->bytes, answer->len, &said, NULL) || said.kind != DSDN_MEMBER_PARTIAL) return;
    assert_true(said.about.sequence < SEQUENCES);
    const struct dsdn_signed *lock = dsdn_signer_find(m->signer, said.about.sequence);
    uint8_t *before = m->said[said.about.sequence].digest;
    uint64_t *origin = &m->said[said.about.sequence].origin;
    assert_non_null(lock);
    if (!dsdn_zero32(before) && !dsdn_equal32(before, said.about.digest)) {
        if (lock->header.origin.height <= *origin + LAG)
            fail_msg("seed %" PRIu64 ": member %u signs two batches %" PRIu64, m->s->seed, m->number,
                     said.about.sequence);
        seen.resigned++;
    }
    memcpy(before, said.about.digest, 32);
    *origin = lock->header.origin.height;
    seen.signatures++;
}

static void hear(struct member *m, struct dsdn_view message)
{
    need(dsdn_seat_hear(m->seat, &m->members, message, unix_ms(m), &m->answer, &error));
    if (!m->answer.len) return;
    if (m->lies != SIGNS_ALL) watch(m, &m->answer);
    if (m->lies == BAD_PARTIALS && m->answer.bytes[5] == DSDN_MEMBER_PARTIAL) {
        struct dsdn_member_message said;
        m->answer.bytes[DSDN_MEMBER_HEAD_LEN + 3] ^= 1;
        need(dsdn_member_read(m->answer.bytes, m->answer.len, &said, &error));
        dsdn_member_write(&said, &group.keys[m->number], m->answer.bytes);
    }
}

static void lead_on(struct member *m)
{
    struct dsdn_lead_out out;
    struct dsdn_lead_end end;
    struct dsdn_batch batch;
    uint64_t now = m->s->now_ms + 1;
    for (uint32_t i = 0; i < ASKS; i++)
        if (m->asks[i].late_ms && now >= m->asks[i].late_ms) {
            m->asks[i].late_ms = 0;
            dsdn_lead_lost(m->lead, m->asks[i].tag, now);
        }
    while (dsdn_lead_next(m->lead, now, &out)) {
        if (m->lies == BINDS_ONE && out.head.bytes[5] == DSDN_MEMBER_SIGN &&
            out.member != (m->number + 1) % PLACES) {
            dsdn_lead_lost(m->lead, out.tag, now);
            seen.bound++;
            continue;
        }
        if (out.member == m->number) {
            m->letter.len = 0;
            need(dsdn_buffer_add(&m->letter, out.head.bytes, out.head.len, &error));
            if (out.body.len) need(dsdn_buffer_add(&m->letter, out.body.bytes, out.body.len, &error));
            hear(m, (struct dsdn_view){m->letter.bytes, m->letter.len});
            dsdn_lead_hear(m->lead, out.tag, (struct dsdn_view){m->answer.bytes, m->answer.len}, now);
            continue;
        }
        uint32_t i = 0;
        while (i < ASKS && m->asks[i].late_ms) i++;
        assert_true(i < ASKS);
        m->asks[i].tag = out.tag;
        m->asks[i].late_ms = now + ANSWER_MS;
        post_letter(m, out.member, false, out.tag, out.head, out.body);
    }
    while (dsdn_lead_ended(m->lead, now, &end)) {
        if (end.id == m->session) m->session = 0;
        if (!end.good) continue;
        m->letter.len = 0;
        need(dsdn_buffer_add(&m->letter, end.work.body.bytes, end.work.body.len, &error));
        memcpy(m->letter.bytes + DSDN_HEADER_LEN, end.signature, 64);
        need(dsdn_batch_decode(m->letter.bytes, m->letter.len, &batch, &error));
        need(dsdn_publisher_signed(m->publisher, &batch, &error));
    }
}

/* ---- what it publishes ---- */

static void propose(struct member *m)
{
    struct dsdn_view proposal = dsdn_publisher_proposal(m->publisher);
    struct dsdn_turn turn = dsdn_ballot_turn(m->ballot, unix_ms(m));
    struct dsdn_batch batch;
    if (m->session &&
        dsdn_head(dsdn_engine_state(dsdn_follow_engine(m->follow)))->sequence != m->session_next) {
        dsdn_lead_stop(m->lead, m->session);
        m->session = 0;
    }
    if (m->session || !proposal.len || turn.leader != m->number) return;
    need(dsdn_batch_decode(proposal.bytes, proposal.len, &batch, &error));
    struct dsdn_lead_work work = {.subject = DSDN_SUBJECT_BATCH,
                                  .sequence = batch.header.sequence,
                                  .view = turn.view,
                                  .body = proposal,
                                  .look = true,
                                  .height = batch.header.origin.height,
                                  .lag_max = LAG,
                                  .until_ms = m->s->now_ms + turn.ends_ms - unix_ms(m)};
    dsdn_batch_message(batch.bytes, work.digest);
    m->session_next = work.sequence;
    need(dsdn_lead_begin(m->lead, &m->members, &work, m->s->now_ms + 1, &m->session, &error));
}

static void post(struct member *m, const struct dsdn_publisher_view *view)
{
    struct dsdn_view blob;
    if (m->post.open && (m->post.height ? net.now >= m->post.height : net.now >= m->post.lost)) {
        dsdn_publisher_posted(m->publisher, m->post.height);
        m->post.open = false;
    }
    if (m->post.open || !dsdn_publisher_post(m->publisher, view, &blob, 1, 1 << 20)) return;
    m->post.blob.len = 0;
    need(dsdn_buffer_add(&m->post.blob, blob.bytes, blob.len, &error));
    m->post.open = true;
    m->post.height = 0;
    m->post.due = !calm && sim_chance(m->s, 500) ? 0 : net.now + 1 + sim_below(m->s, 2);
    m->post.lost = net.now + 4;
    seen.posts++;
}

static void member_wake(void *self, struct sim *s, uint32_t number)
{
    struct member *m = self;
    read_primary(m);
    struct dsdn_publisher_view view = dsdn_publisher_look(m->follow, net.now, unix_ms(m), false);
    view.leads = dsdn_ballot_turn(m->ballot, unix_ms(m)).leader == number;
    need(dsdn_publisher_step(m->publisher, &view, &error));
    propose(m);
    lead_on(m);
    post(m, &view);
    need(dsdn_follow_sync(m->follow, &error));
    sim_wake(s, number, s->now_ms + WAKE_MS / 2 + sim_below(s, WAKE_MS));
}

static void member_message(void *self, struct sim *s, uint32_t number, uint32_t from, const uint8_t *bytes,
                           size_t len)
{
    struct member *m = self;
    struct letter letter;
    (void)number;
    memcpy(&letter, bytes, sizeof letter);
    const struct dsdn_view message = {bytes + sizeof letter, len - sizeof letter};
    read_primary(m);
    if (letter.answer) {
        for (uint32_t i = 0; i < ASKS; i++)
            if (m->asks[i].tag == letter.tag) m->asks[i].late_ms = 0;
        dsdn_lead_hear(m->lead, letter.tag, message, s->now_ms + 1);
        lead_on(m);
        return;
    }
    hear(m, message);
    if (m->answer.len)
        post_letter(m, from, true, letter.tag, (struct dsdn_view){m->answer.bytes, m->answer.len},
                    (struct dsdn_view){NULL, 0});
}

static const struct sim_host_ops member_ops = {member_start, member_stop, member_message, member_wake};

/* ---- the world ---- */

static void next_block(void *self)
{
    struct sim *s = self;
    net_block(&net, net.now + 1);
    for (uint32_t i = 0; i < PLACES; i++) {
        struct member *m = &members[i];
        if (!m->post.open || !m->post.due || m->post.height || m->post.due > net.now) continue;
        net_blob(&net, m->post.blob.bytes, m->post.blob.len);
        m->post.height = net.now;
    }
    sim_at(s, s->now_ms + BLOCK_MS, (sim_action){next_block, s});
}

/* A user hands a bundle to a member, who hands it on to those who can hear him. */
static void next_bundle(void *self)
{
    struct sim *s = self;
    struct member *to = &members[sim_below(s, PLACES)];
    int user = (int)sim_below(s, USERS);
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    sim_at(s, s->now_ms + 2000 + sim_below(s, 20000), (sim_action){next_bundle, s});
    if (calm || !to->follow || accepted_cnt == ACCEPTED) return;
    dsdn_batch_builder_reset(net.builder);
    net_bundle(&net, DSDN_BUNDLE_POOL, user, net.nonce[user] + 1, 1 + sim_below(s, 3));
    need(dsdn_batch_builder_finish(net.builder, &header, NULL, &batch, &error));
    for (uint32_t i = 0; i < PLACES; i++) {
        struct member *m = &members[i];
        uint8_t id[32];
        size_t used;
        if (!m->follow || (m != to && s->hosts[i].side != s->hosts[to->number].side)) continue;
        enum dsdn_pool_answer answer = dsdn_pool_offer(m->pool, dsdn_follow_engine(m->follow), unix_ms(m),
                                                       batch.bytes + DSDN_BATCH_FIXED_LEN,
                                                       batch.len - DSDN_BATCH_FIXED_LEN, &used, id, NULL);
        if (m != to) continue;
        if (answer != DSDN_POOL_ACCEPTED || dsdn_pool_sync(m->pool, NULL)) return;
        accepted[accepted_cnt].user = user;
        accepted[accepted_cnt++].nonce = ++net.nonce[user];
    }
}

/* One member at a time is dead, or away from the others: so many may be. */
static void next_trouble(void *self)
{
    struct sim *s = self;
    for (uint32_t i = 0; i < PLACES; i++) {
        if (!members[i].follow) sim_start(s, i);
        sim_partition(s, i, 0);
    }
    if (calm) return;
    struct member *m = &members[sim_below(s, PLACES)];
    switch (sim_below(s, 4)) {
    case 0: crash(m, false); break;
    case 1: crash(m, true); break;
    case 2: sim_partition(s, m->number, 1); break;
    default: break;
    }
    sim_at(s, s->now_ms + 1000 + sim_below(s, 60000), (sim_action){next_trouble, s});
}

static bool there(const struct member *m, uint32_t i)
{
    uint64_t number = accepted[i].nonce * 100000 + (uint64_t)accepted[i].user * 10000;
    uint8_t object[32];
    dsdn_tagged("test/object", &number, sizeof number, object);
    return dsdn_object_find(dsdn_engine_state(dsdn_follow_engine(m->follow)), object) != DSDN_NO_ROW;
}

static bool finished(void *self)
{
    (void)self;
    for (uint32_t i = 0; i < PLACES; i++) {
        if (!members[i].follow || net.now > dsdn_follow_want(members[i].follow)) return false;
        for (uint32_t k = 0; k < accepted_cnt; k++)
            if (!there(&members[i], k)) return false;
    }
    return true;
}

/* The genesis of follow_util.h with a committee in place of its authority. */
static void seat_committee(void)
{
    uint8_t seats[PLACES][98], backers[PLACES][42] = {{0}};
    struct dsdn_genesis genesis;
    struct dsdn_ev_genesis_declared g = net.genesis.event;
    for (uint32_t i = 0; i < PLACES; i++) {
        memcpy(seats[i], group.ids[i], 32);
        memcpy(seats[i] + 32, group.ids[i], 32);
        memcpy(seats[i] + 64, group.members.list[i].share, 32);
        dsdn_store16(seats[i] + 96, group.members.list[i].id);
        memcpy(backers[i], group.ids[i], 32);
    }
    g.coordinator = NULL;
    g.committee = (struct dsdn_list){seats[0], PLACES, sizeof seats};
    g.validators = (struct dsdn_list){backers[0], PLACES, sizeof backers};
    g.committee_threshold = group.members.threshold;
    g.group_public = group.members.group_key;
    g.tss_transcript = group.transcript;
    need(dsdn_genesis_encode(&genesis, &g, &error));
    dsdn_genesis_free(&net.genesis);
    net.genesis = genesis;
}

/* Each for what he did, and the honest for nothing, whatever befell them. */
static int on_fault(void *self, const struct dsdn_accusation *found, struct dsdn_error *why)
{
    const struct member *m = &members[dsdn_members_by_key(&group.members, found->of.member)];
    const struct sim *s = self;
    (void)why;
    if (found->kind != (m->lies == BAD_PARTIALS ? DSDN_DISPUTE_PARTIAL : DSDN_DISPUTE_BATCHES) ||
        (m->lies != BAD_PARTIALS && m->lies != SIGNS_ALL))
        fail_msg("seed %" PRIu64 ": member %u is accused: %s", s->seed, m->number,
                 dsdn_accuse_fault(found->kind));
    seen.convicted[found->kind]++;
    return 0;
}

static void accuse(struct sim *s)
{
    static char paths[PLACES][2 * PATH_MAX];
    const char *all[PLACES];
    for (uint32_t i = 0; i < PLACES; i++) all[i] = path_in(&members[i], "members", paths[i]);
    const struct dsdn_accuse_search search = {dsdn_engine_state(dsdn_follow_engine(members[0].follow)),
                                              net.genesis.hash, on_fault, s};
    need(dsdn_accuse_find(&search, all, PLACES, &error));
}

static void play(uint64_t seed)
{
    struct sim *s = sim_new(seed);
    net_open(&net, true, NULL);
    seat_committee();
    memset(members, 0, sizeof members);
    accepted_cnt = 0;
    calm = false;
    sim_links(s, (struct sim_link){.delay_ms = 5, .jitter_ms = 50, .drop_bps = 100});
    uint32_t liar_at = sim_below(s, PLACES);
    if (seed % 2) members[liar_at].lies = seed % 4 == 1 ? BAD_PARTIALS : BINDS_ONE;
    if (seed % 8 == 3) members[(liar_at + 1) % PLACES].lies = SIGNS_ALL;
    for (uint32_t i = 0; i < PLACES; i++) {
        sim_disk_make(&members[i].disk);
        sim_host(s, &member_ops, &members[i]);
    }
    next_block(s);
    next_bundle(s);
    bool liar = seed % 2; /* he is the one who may fail */
    if (!liar) next_trouble(s);
    sim_run(s, TROUBLE_MS, NULL, NULL);
    calm = true;
    if (!liar) next_trouble(s);
    uint64_t before = dsdn_head(dsdn_engine_state(dsdn_follow_engine(members[0].follow)))->sequence;
    if (before < 20)
        fail_msg("seed %" PRIu64 ": %" PRIu64 " batches in %d minutes", seed, before, TROUBLE_MS / 60000);
    if (!sim_run(s, TROUBLE_MS + CALM_MS, finished, NULL))
        fail_msg("seed %" PRIu64 ": what was acknowledged is not in the log", seed);
    seen.gone += accepted_cnt;
    accuse(s);
    for (uint32_t i = 0; i < PLACES; i++) {
        crash(&members[i], false);
        sim_disk_remove(&members[i].disk);
        dsdn_buffer_free(&members[i].answer);
        dsdn_buffer_free(&members[i].letter);
        dsdn_buffer_free(&members[i].post.blob);
    }
    sim_free(s);
    net_close(&net);
}

static void committee(void **state)
{
    const char *one = getenv("DSDN_SEED"), *many = getenv("DSDN_SEEDS");
    (void)state;
    group_make(&group, PLACES, 3);
    if (one) {
        play(strtoull(one, NULL, 10));
        return;
    }
    uint64_t seeds = many ? strtoull(many, NULL, 10) : 8;
    for (uint64_t seed = 0; seed < seeds; seed++) play(seed);
    print_message("%" PRIu64 " seeds: %" PRIu64 " batches applied, %" PRIu64 " posts, %" PRIu64
                  " bundles, %" PRIu64 " partial signatures, %" PRIu64 " of them for a second batch, %" PRIu64
                  " lies, %" PRIu64 " kills, %" PRIu64 " power losses; convicted of %" PRIu64
                  " second batches and of %" PRIu64 " wrong signatures\n",
                  seeds, seen.batches, seen.posts, seen.gone, seen.signatures, seen.resigned, seen.lies,
                  seen.kills, seen.losses, seen.convicted[DSDN_DISPUTE_BATCHES],
                  seen.convicted[DSDN_DISPUTE_PARTIAL]);
    assert_true(seen.convicted[DSDN_DISPUTE_BATCHES] && seen.convicted[DSDN_DISPUTE_PARTIAL]);
    assert_true(seen.lies && seen.bound && seen.kills && seen.signatures > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(committee)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
