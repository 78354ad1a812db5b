/* search.c: plays histories until one fails.
 *
 * Each begins from nothing, from a user's story, or from an earlier history that did something new, and
 * continues at random. Each also has a temper of its own: few keys or many, calm values or extreme ones, and
 * only some kinds of events.  That reaches states which an even mixture would always destroy first.  The
 * clock only ends the search, so a seed repeats it. */
#include "products/audit/fuzz/history.h"

#include "products/audit/fuzz/generator.h"
#include "products/audit/fuzz/novelty.h"
#include "statemachine/clock.h"
#include "statemachine/rules.h"

#include <stdlib.h>
#include <time.h>

enum {
    KEPT_MAX = 2048,
    KEPT_BYTES_MAX = 64 << 10,
    BURST_MAX = 300,     /* a byte overflows */
    DEADLINES_MAX = 2000 /* in one history */
};
#define YEAR_MS    UINT64_C(31536000000)
#define AGE_MAX_MS (10 * YEAR_MS)

struct kept {
    struct opening opening;
    struct dsdn_buffer moves;
    uint64_t uses;
};

struct search {
    const struct subject *subject;
    struct search_record *record;
    struct history *history;
    struct player player;
    struct scene scene;
    struct generator *generator;
    struct novelty novelty;
    struct kept kept[KEPT_MAX];
    uint32_t kept_cnt;
    struct kept ways[DSDN_EVENTS_MAX]; /* a short history that ends with each event */
    struct tries {
        uint64_t all, accepted;
    } tries[DSDN_EVENTS_MAX];
    int rc;
    struct dsdn_error *error;

    /* Of the present history: */
    uint16_t events[DSDN_EVENTS_MAX];
    uint32_t event_cnt, wait_one_in;
    uint32_t novel_cnt; /* moves up to the last that did something new */
    uint64_t deadlines_before;
    bool keeps_rejected; /* for rules that use the numbers of events */
};

uint64_t search_clock_ms(void)
{
    struct timespec t = {0};
    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static bool search_is_over(const struct search *s)
{
    const struct search_record *r = s->record;
    return s->rc || r->found || r->events >= r->most_events || search_clock_ms() >= r->end_ms;
}

static bool history_is_over(const struct search *s)
{
    return s->history->cnt == HISTORY_MOVES_MAX || s->player.result == PLAYER_FAILED_EARLIER ||
           s->record->covered.deadlines_fired - s->deadlines_before > DEADLINES_MAX || search_is_over(s);
}

/* ---- moves ---- */

/* True if the move was accepted and had an effect. */
static bool play(struct search *s, const struct move *wanted)
{
    if (history_is_over(s)) return false;
    struct move *m = memcpy(&s->history->moves[s->history->cnt++], wanted, move_size(wanted));
    s->rc = player_move(&s->player, m, s->error);
    s->record->events += m->kind == MOVE_EVENT;
    s->record->found = s->player.result == PLAYER_FAILED;
    s->record->earlier_failures += s->player.result == PLAYER_FAILED_EARLIER;
    s->history->cnt -= s->player.result == PLAYER_REFUSED;
    if (s->player.result != PLAYER_APPLIED) return false;
    s->scene.now_ms = m->time_ms;
    s->scene.version = dsdn_head(s->scene.state)->version;
    if (novelty_judge(&s->novelty, s->scene.state, m)) s->novel_cnt = s->history->cnt;
    if (m->had_effect) generator_note(s->generator, m);
    return m->had_effect && !m->outcome;
}

static bool send_now(struct search *s, struct move *m)
{
    const uint32_t row = dsdn_sys_nonce_find(s->scene.state, m->author);
    const uint64_t used = row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s->scene.state, row)->highest;
    m->nonce = dsdn_zero32(m->author) ? 0 : used + 1;
    m->time_ms = s->scene.now_ms;
    return play(s, m);
}

static bool try_event(struct search *s, uint16_t event, const struct move *like)
{
    struct move m = {.event = event};
    const bool fits = generator_draw(s->generator, like, &m), accepted = fits && send_now(s, &m);
    s->record->events += !fits;
    if (accepted) generator_reward(s->generator);
    return accepted;
}

/* Whether the event that was just played, at this place of the history, is a hard one and was nearly
 * accepted. */
static bool came_close(struct search *s, uint32_t place)
{
    enum { HARD_ONE_IN = 16 };
    if (place + 1 != s->history->cnt) return false;
    const struct move *m = &s->history->moves[place];
    const struct tries *tries = &s->tries[m->event];
    return m->outcome && novelty_came_close(&s->novelty, s->scene.state, m) &&
           tries->accepted * HARD_ONE_IN < tries->all;
}

/* Events that are seldom accepted get more tries, and one that came close is varied. */
static void play_new_event(struct search *s)
{
    enum { VARIATIONS = 4, TRIES_MAX = 16 };
    const uint16_t one = s->events[scene_below(&s->scene, s->event_cnt)],
                   other = s->events[scene_below(&s->scene, s->event_cnt)];
    const uint16_t event =
        s->tries[other].accepted < s->tries[one].accepted && scene_one_in(&s->scene, 2) ? other : one;
    const struct move *closest = NULL;
    for (uint32_t tried = 0, allowed = 1; tried < allowed && tried < TRIES_MAX; tried++) {
        const uint32_t place = s->history->cnt;
        const bool accepted = try_event(s, event, closest);
        s->tries[event].all++;
        s->tries[event].accepted += accepted;
        if (accepted) return;
        if (!came_close(s, place)) continue;
        generator_reward(s->generator);
        closest = &s->history->moves[place];
        allowed += VARIATIONS;
    }
}

/* An extreme value matters only if all else is right, as it was in this event. */
static void probe(struct search *s, const struct move *accepted)
{
    enum { PROBES = 4 };
    const uint32_t usual = s->scene.extreme_one_in;
    s->scene.extreme_one_in = 2;
    for (int i = 0; i < PROBES; i++) try_event(s, accepted->event, accepted);
    s->scene.extreme_one_in = usual;
}

/* Repeats an accepted event, exactly or nearly, and now and then for as long as that works. */
static void play_again(struct search *s)
{
    enum { MISSES_MAX = 12 };
    struct scene *scene = &s->scene;
    uint32_t at = scene_one_in(scene, 2) ? s->history->cnt : scene_below(scene, s->history->cnt + 1);
    while (at && (s->history->moves[at - 1].kind != MOVE_EVENT || s->history->moves[at - 1].outcome)) at--;
    if (!at) return;
    struct move m = s->history->moves[at - 1];
    if (scene->extreme_one_in && scene_one_in(scene, 3)) probe(s, &m);
    const bool exactly = scene_one_in(scene, 3);
    const uint32_t times = scene_one_in(scene, 200) ? BURST_MAX : scene_one_in(scene, 20) ? 20 : 1;
    for (uint32_t done = 0, misses = 0; done < times && misses < (exactly || times == 1 ? 1 : MISSES_MAX);) {
        const bool accepted = exactly ? send_now(s, &m) : try_event(s, m.event, misses % 2 ? NULL : &m);
        done += accepted;
        misses = accepted ? 0 : misses + 1;
    }
}

/* How long it is until some deadline; 0 if there is none. */
static uint64_t time_to_deadline(struct search *s)
{
    const struct dsdn_state *state = s->scene.state;
    const struct dsdn_table *t = &state->tables[dsdn_sys_TABLE_deadline];
    if (!t->live_cnt) return 0;
    uint32_t row = scene_below(&s->scene, t->row_end);
    while (!dsdn_table_live(t, row)) row = (row + 1) % t->row_end;
    const struct dsdn_sys_row_deadline *d = dsdn_sys_deadline_at(state, row);
    const uint64_t due = dsdn_load64_be(d->due);
    if (d->clock[0] == DSDN_CLOCK_HEIGHT)
        return (due - dsdn_head(state)->origin_height) * DSDN_STORY_HEIGHT_MS;
    return (d->clock[0] == DSDN_CLOCK_OBJECTION ? dsdn_clock_wall(state, due) : due) - s->scene.now_ms;
}

/* Deadlines that repeat make a long wait costly, so they get no more of the search than events. */
static void let_time_pass(struct search *s)
{
    enum { SHORT_MS = 60000 };
    struct scene *scene = &s->scene;
    const uint64_t age = scene->now_ms - dsdn_story_start(&s->player.story);
    uint64_t gap = scene_one_in(scene, 2) ? time_to_deadline(s) : 0;
    if (!gap || gap > AGE_MAX_MS) gap = scene_duration_ms(scene);
    if (s->record->covered.deadlines_fired > s->record->events) gap %= SHORT_MS;
    if (gap && scene_one_in(scene, 4)) gap += (uint64_t)scene_below(scene, 3) - 1;
    if (age + gap <= AGE_MAX_MS) play(s, &(struct move){.kind = MOVE_WAIT, .time_ms = scene->now_ms + gap});
}

static void play_at_random(struct search *s, uint32_t turns)
{
    struct scene *scene = &s->scene;
    for (; turns && !history_is_over(s); turns--) {
        if (scene_one_in(scene, s->wait_one_in)) let_time_pass(s);
        if (scene_one_in(scene, 5))
            play_again(s);
        else
            play_new_event(s);
        if (scene_one_in(scene, s->wait_one_in)) scene->now_ms += 1000;
    }
}

/* ---- histories ---- */

static void choose_temper(struct search *s)
{
    static const uint32_t extremes[] = {0, 0, 30, 10, 4}, waits[] = {3, 8, 20, 100};
    const struct dsdn_catalogue *catalogue = s->subject->catalogue;
    struct scene *scene = &s->scene;
    const uint32_t omit_one_in = scene_one_in(scene, 2) ? 0 : 2 + scene_below(scene, 3),
                   cast = 2 + scene_below(scene, 3);
    scene->cast = cast > scene->ring->cnt || scene_one_in(scene, 8) ? scene->ring->cnt : cast;
    scene->extreme_one_in = extremes[scene_below(scene, sizeof extremes / sizeof *extremes)];
    s->wait_one_in = waits[scene_below(scene, sizeof waits / sizeof *waits)];
    for (s->event_cnt = 0; !s->event_cnt;)
        for (uint16_t i = 0; i < catalogue->events->event_cnt; i++)
            if (covered_is_own(catalogue, i) && !scene_one_in(scene, omit_one_in))
                s->events[s->event_cnt++] = i;
}

/* A real ledger has a DA layer, and runs its newest rules sooner or later. */
static struct opening opening_of(struct search *s, uint32_t example, bool upgrades)
{
    const struct dsdn_catalogue *c = s->subject->catalogue;
    const struct example *e = &s->subject->examples[example];
    if (!dsdn_is_ledger(c)) return (struct opening){example, e->version, e->has_primary};
    const uint64_t earlier =
        c->rules && c->rules->past ? c->rules->past->version : DSDN_RULES(DSDN_RULES_NUMBER(c->version) - 1);
    return (struct opening){example, upgrades && s->record->plays_upgrades ? earlier : c->version, true};
}

/* With `vary_one_in`, some events are changed or left out. */
static void play_known(struct search *s, const struct dsdn_buffer *moves, size_t len, uint32_t vary_one_in)
{
    struct move m;
    for (size_t at = 0; at < len && !history_is_over(s); at += move_size(&m)) {
        memcpy(&m, moves->bytes + at, move_size((const void *)(moves->bytes + at)));
        s->scene.now_ms = m.time_ms;
        s->keeps_rejected |= !m.had_effect && !vary_one_in;
        const bool varies = m.kind == MOVE_EVENT && scene_one_in(&s->scene, vary_one_in);
        if (varies && (scene_one_in(&s->scene, 2) || try_event(s, m.event, &m))) continue;
        if (vary_one_in) /* the nonce may be taken */
            send_now(s, &m);
        else
            play(s, &m);
    }
}

static void keep_moves(struct search *s, uint32_t cnt, struct kept *place)
{
    dsdn_buffer_free(&place->moves);
    *place = (struct kept){.opening = s->history->opening};
    for (const struct move *m = s->history->moves; !s->rc && m < s->history->moves + cnt; m++) {
        if (!m->had_effect && !s->keeps_rejected) continue;
        if (place->moves.len < KEPT_BYTES_MAX)
            s->rc = dsdn_buffer_add(&place->moves, (const uint8_t *)m, move_size(m), s->error);
    }
}

/* The way to an event is replaced by a shorter one, and now and then by any, since it may be a dead end. */
static void keep_history(struct search *s)
{
    enum { USES_MAX = 12 };
    bool is_reached[DSDN_EVENTS_MAX] = {false};
    size_t len = 0;
    if (s->novel_cnt)
        keep_moves(s, s->novel_cnt,
                   &s->kept[s->kept_cnt < KEPT_MAX ? s->kept_cnt++ : scene_below(&s->scene, KEPT_MAX)]);
    for (uint32_t i = 0; i < s->history->cnt; i++) {
        const struct move *m = &s->history->moves[i];
        len += m->had_effect || s->keeps_rejected ? move_size(m) : 0;
        if (m->kind != MOVE_EVENT || m->outcome || !m->had_effect || is_reached[m->event]) continue;
        struct kept *way = &s->ways[m->event];
        is_reached[m->event] = true;
        if (!way->moves.len || len < way->moves.len || (way->uses > USES_MAX && len != way->moves.len))
            keep_moves(s, i + 1, way);
    }
}

static void play_history(struct search *s, const struct kept *start, size_t len, uint32_t vary_one_in)
{
    const struct dsdn_catalogue *catalogue = s->subject->catalogue;
    struct scene *scene = &s->scene;
    s->history->opening = start->opening;
    s->history->cnt = s->novel_cnt = 0;
    s->deadlines_before = s->record->covered.deadlines_fired;
    s->record->histories++;
    s->keeps_rejected = !len && scene_one_in(scene, 6);
    s->rc = player_begin(&s->player, start->opening, s->error);
    if (s->rc) return;
    scene->state = dsdn_engine_state(s->player.engine);
    scene->now_ms = s->player.batch.header.time_ms;
    scene->version = start->opening.version;
    choose_temper(s);
    play_known(s, &start->moves, len, vary_one_in);
    const uint32_t turns = 8u << scene_below(scene, scene_one_in(scene, 4) ? 5 : 3);
    play_at_random(s, turns + s->history->cnt / 4);
    if (scene->version < catalogue->version && dsdn_is_ledger(catalogue))
        play(s, &(struct move){.kind = MOVE_UPGRADE, .time_ms = scene->now_ms});
    choose_temper(s);
    play_at_random(s, turns);
    for (int i = 0; i < 3; i++) let_time_pass(s);
    keep_history(s);
}

/* Of two events that have been accepted, the way to the harder one; NULL if there is none. */
static struct kept *choose_way(struct search *s)
{
    uint32_t reached[DSDN_EVENTS_MAX], cnt = 0;
    for (uint32_t i = 0; i < DSDN_EVENTS_MAX; i++)
        if (s->ways[i].moves.len) reached[cnt++] = i;
    if (!cnt) return NULL;
    const uint32_t one = reached[scene_below(&s->scene, cnt)], other = reached[scene_below(&s->scene, cnt)];
    return &s->ways[s->tries[one].accepted < s->tries[other].accepted ? one : other];
}

/* Of a few, the one that has cost the least so far. */
static struct kept *choose_novel(struct search *s)
{
    struct kept *best = NULL;
    for (int i = 0; i < 4 && s->kept_cnt; i++) {
        struct kept *k = &s->kept[scene_below(&s->scene, s->kept_cnt)];
        if (!best || (k->uses + 1) * k->moves.len < (best->uses + 1) * best->moves.len) best = k;
    }
    return best;
}

static void play_next(struct search *s)
{
    struct scene *scene = &s->scene;
    const bool is_first_round = s->record->histories < s->subject->example_cnt;
    const uint32_t example =
        is_first_round ? (uint32_t)s->record->histories : scene_below(scene, s->subject->example_cnt);
    struct kept told = {.opening = opening_of(s, example, !is_first_round && scene_one_in(scene, 3)),
                        .moves = s->subject->examples[example].moves};
    if (is_first_round) {
        play_history(s, &told, told.moves.len, 0);
        return;
    }
    struct kept *start = scene_one_in(scene, 2) ? choose_way(s) : choose_novel(s);
    if (!start || scene_one_in(scene, 5)) start = &told;
    start->uses++;
    size_t len =
        scene_one_in(scene, start == &told ? 2 : 6) ? scene_below(scene, start->moves.len) : start->moves.len;
    if (start == &told && scene_one_in(scene, 4)) len = 0;
    play_history(s, start, len, scene_one_in(scene, 3) ? 6 : 0);
}

static void study(struct search *s)
{
    generator_study_catalogue(s->generator);
    for (const struct example *e = s->subject->examples; e < s->subject->examples + s->subject->example_cnt;
         e++)
        for (size_t at = 0; at < e->moves.len; at += move_size((const void *)(e->moves.bytes + at)))
            generator_study_move(s->generator, (const void *)(e->moves.bytes + at));
}

int search_run(const struct subject *subject, struct search_record *record, struct dsdn_error *error)
{
    struct search *s = calloc(1, sizeof *s);
    if (s) s->generator = generator_new(subject->catalogue, &s->scene);
    if (!s || !s->generator) return free(s), dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the search");
    s->subject = s->player.subject = subject;
    s->record = record;
    s->history = &record->history;
    s->error = error;
    s->player.covered = &record->covered;
    s->scene.ring = &s->player.ring;
    dsdn_random_seed(&s->scene.dice, record->seed + record->histories);
    study(s);
    while (!search_is_over(s)) play_next(s);
    const int rc = s->rc;
    for (uint32_t i = 0; i < s->kept_cnt; i++) dsdn_buffer_free(&s->kept[i].moves);
    for (uint32_t i = 0; i < DSDN_EVENTS_MAX; i++) dsdn_buffer_free(&s->ways[i].moves);
    generator_free(s->generator);
    player_free(&s->player);
    free(s);
    return rc;
}
