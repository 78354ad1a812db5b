/* upkeep.c: what a node does now and then: scrub its chunks, remove expired files, and find orphans. */
#include "products/network/node/private.h"

#include "roles/dsdn.h"
#include "roles/duties/former.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    STEP_MS = 60000,
    ALL_BYTES = 256 << 20, /* of one step when everything is to be read: others want the disk too */
    ORPHANS_MS = 3600000,
    ORPHANS = 1024,
    ORPHANS_FEW = 16, /* go whatever part of the store they are: they rest for days, and come back when they are wanted */
    YOUNG_MS = 5000   /* not taken for an orphan when somebody asks for them: the log may be about to name it */
};

struct step {
    struct work_item item;
    struct node_service *program;
    uint64_t time_ms, budget; /* time of the log */
    uint64_t orphans_ms;      /* the same, or later: then younger ones are found too */
    bool tidy;
    bool left;         /* the node is deregistered: every file becomes an orphan sooner or later */
    uint8_t *contents; /* what duties name, sorted; NULL: orphans are not looked for */
    uint32_t content_cnt;
    uint8_t *existing; /* the contents of all chunks that former holders keep; NULL: the trash is not emptied */
    uint32_t existing_cnt;
    struct locked_file *locked; /* to pin, if the store has them; NULL once that is done */
    uint32_t locked_cnt;
    uint64_t locked_since_ms;
    bool releases;
    struct dsdn_error error;  /* calls that succeed may also write to it */
    struct dsdn_error failed; /* the latest failure; code 0: none */
    struct dsdn_chunks_scrubbed scrubbed;
    struct dsdn_chunks_orphans orphans;
    struct drop unwanted[ORPHANS]; /* by the state at the start of the step */
    uint32_t unwanted_cnt;
};

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static bool is_wanted(void *self, const uint8_t content[32])
{
    const struct step *s = self;
    return s->content_cnt && bsearch(content, s->contents, s->content_cnt, 32, by_bytes);
}

static int find_orphans(struct step *s)
{
    struct dsdn_chunk_entry *found = malloc(ORPHANS * sizeof *found);
    if (!found) return dsdn_fail(&s->error, DSDN_E_NO_MEMORY, "no memory to look for orphans");
    int rc = dsdn_chunks_orphans(s->program->store, s->orphans_ms, is_wanted, s, found, ORPHANS, &s->orphans,
                                 &s->error);
    s->orphans.too_many &= s->orphans.cnt > ORPHANS_FEW && !s->left;
    for (uint64_t i = 0; i < s->orphans.cnt && i < ORPHANS && !rc && !s->orphans.too_many; i++) {
        s->unwanted[i] = (struct drop){.time_ms = s->time_ms, .is_orphan = true};
        memcpy(s->unwanted[s->unwanted_cnt++].content, found[i].chunk, 32);
    }
    free(found);
    return rc;
}

/* The trash keeps every chunk that still exists, because the sequencer could have moved all its replicas to nodes of its own. */
static void list_existing(struct step *s, const struct dsdn_state *state)
{
    const struct dsdn_table *t = &state->tables[dsdn_TABLE_chunk];
    s->existing = malloc(32 * ((size_t)t->live_cnt + 1));
    for (uint32_t row = 0; s->existing && row < t->row_end; row++) {
        const uint8_t *content = dsdn_former_content(state, row);
        if (content) memcpy(s->existing + 32 * (size_t)s->existing_cnt++, content, 32);
    }
}

static bool exists(void *self, const uint8_t content[32])
{
    const struct step *s = self;
    return bsearch(content, s->existing, s->existing_cnt, 32, by_bytes);
}

static enum dsdn_pin_use pin_use(void *self, const uint8_t content[32])
{
    return is_wanted(self, content) ? DSDN_PIN_REPLICA : exists(self, content) ? DSDN_PIN_SPARE : DSDN_PIN_UNUSED;
}

static int empty_trash(struct step *s)
{
    qsort(s->existing, s->existing_cnt, 32, by_bytes);
    int rc = s->contents ? dsdn_chunks_tidy_pins(s->program->store, s->time_ms, pin_use, s, &s->error) : DSDN_OK;
    return rc ? rc : dsdn_chunks_empty_trash(s->program->store, s->time_ms, exists, s, &s->error);
}

static int pin_locked(struct step *s)
{
    for (uint32_t i = 0; i < s->locked_cnt; i++) {
        int rc = dsdn_chunks_pin_locked(s->program->store, &s->locked[i], s->locked_since_ms, &s->error);
        if (rc) return rc;
    }
    free(s->locked);
    s->locked = NULL;
    return DSDN_OK;
}

/* False: no memory. */
static bool list_locked(struct step *s, const struct dsdn_state *state)
{
    struct lock_watch *watch = &s->program->upkeep.locks;
    s->locked = lock_watch_candidates(state, s->program->key.public_key, &s->locked_cnt);
    s->locked_since_ms = watch->since_ms;
    watch->due = !s->locked;
    return s->locked != NULL;
}

/* Records a failure.  Neither a full disk nor a skipped chunk ends the step: its later parts free space. */
static bool goes_on(struct step *s, int rc)
{
    if (!rc) return true;
    s->failed = s->error;
    s->failed.code = rc;
    return rc == DSDN_E_NO_SPACE || rc == DSDN_E_AGAIN;
}

static void step_run(struct work_item *item)
{
    struct step *s = (struct step *)item;
    struct dsdn_chunks *store = s->program->store;
    (void)goes_on(s, pin_locked(s));
    bool more = goes_on(s, dsdn_chunks_scrub(store, s->time_ms, s->budget, &s->scrubbed, &s->error));
    if (more && s->tidy && !s->locked) more = goes_on(s, dsdn_chunks_expire(store, s->time_ms, NULL, &s->error));
    if (more && s->contents) more = goes_on(s, find_orphans(s));
    if (s->releases) (void)goes_on(s, dsdn_chunks_release_locked(store, &s->error));
    if (more && s->existing) (void)goes_on(s, empty_trash(s));
}

static bool knows_present_state(const struct node_service *p)
{
    return p->host.has_state && p->host.phase != HOST_CATCHING_UP;
}

static void step_done(struct work_item *item)
{
    struct step *s = (struct step *)item;
    struct upkeep *u = &s->program->upkeep;
    const struct dsdn_lines *lines = &s->program->host.lines;
    u->busy = false;
    if (s->unwanted_cnt && knows_present_state(s->program))
        dsdn_door_discard(s->program->door, host_state(&s->program->host), s->unwanted, s->unwanted_cnt);
    u->read_cnt += s->scrubbed.cnt;
    u->read_bytes += s->scrubbed.bytes;
    u->failed = s->failed;
    bool skipped = s->failed.code == DSDN_E_AGAIN, complete = !s->failed.code || skipped;
    if (u->all && !u->sweep && complete && !s->scrubbed.cnt && !s->scrubbed.bytes && !s->scrubbed.lost_cnt &&
        s->time_ms == u->all_ms) {
        u->all = false;
        if (skipped)
            dsdn_line(lines, DSDN_WARN, "store", "not all chunks could be scrubbed: %s", s->failed.message);
        else
            dsdn_line(lines, DSDN_INFO, "store", "all chunks were scrubbed");
    }
    if (s->contents && s->orphans.too_many) {
        char text[200];
        snprintf(text, sizeof text,
                 "%llu of %llu stored chunks are no longer assigned to this node: too many, so none is removed",
                 (unsigned long long)s->orphans.cnt, (unsigned long long)s->orphans.stored_cnt);
        dsdn_trouble_on(lines, &u->orphans, "store", text,
                        "check that this is the right disk and the right network");
    } else if (s->contents) {
        dsdn_trouble_off(lines, &u->orphans, "store");
    }
    if (s->locked) {
        u->locks.due = true;
        u->locks.since_ms = s->locked_since_ms;
    }
    free(s->locked);
    free(s->contents);
    free(s->existing);
    free(s);
}

void upkeep_all(struct node_service *p)
{
    p->upkeep.all = p->upkeep.sweep = true;
}

void upkeep_step(struct node_service *p)
{
    struct upkeep *u = &p->upkeep;
    uint64_t now = clock_ticks();
    disk_step(p);
    if (p->host.has_state) lock_watch_look(&u->locks, host_state(&p->host), p->key.public_key);
    bool tidy = now >= u->next_ms;
    bool sweep = u->sweep || (tidy && !u->all && now >= u->orphans_ms);
    if (u->busy || !knows_present_state(p) || (!tidy && !u->all)) return;
    struct step *s = calloc(1, sizeof *s);
    if (!s) return;
    const struct dsdn_state *state = host_state(&p->host);
    uint64_t log_ms = dsdn_head(state)->time_ms;
    /* Later than whatever was read before, though the time of the log may have stood still. */
    if (u->sweep) u->all_ms = (log_ms > u->all_ms ? log_ms : u->all_ms) + 1;
    *s = (struct step){.item = {.run = step_run, .done = step_done},
                       .program = p,
                       .time_ms = u->all ? u->all_ms : log_ms,
                       .budget = ALL_BYTES,
                       .tidy = tidy};
    if (u->locks.due && !list_locked(s, state)) {
        free(s);
        return;
    }
    if (!u->all) s->budget = dsdn_chunks_scrub_budget(p->store, u->last_ms ? now - u->last_ms : 0);
    if (sweep) {
        uint32_t me = dsdn_node_find(state, p->key.public_key);
        s->left = me != DSDN_NO_ROW && dsdn_node_at(state, me)->status == DSDN_NODE_CLOSED;
        s->contents = dsdn_node_contents(state, p->key.public_key, &s->content_cnt);
        list_existing(s, state);
        s->orphans_ms = s->time_ms + (u->sweep ? DSDN_CHUNKS_ORPHAN_MS - YOUNG_MS : 0);
        u->orphans_ms = now + ORPHANS_MS;
        s->releases = u->releases;
        u->sweep = u->releases = false;
    }
    if (tidy) {
        dsdn_door_tidy(p->door, state);
        u->last_ms = now;
        u->next_ms = now + STEP_MS;
    }
    u->busy = true;
    workers_add(p->host.jobs, WORK_SCRUB, &s->item);
}
