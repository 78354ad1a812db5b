/* shrink.c: tries changes to a failing history, and keeps those after which it fails in the same way.
 *
 * Unlike the minimizer of stories, it knows what the lines mean: it can lower a number in all events at once,
 * or move time. Work is counted in moves, so the result is the same on every machine. */
#include "products/audit/fuzz/history.h"

#include "statemachine/rules.h"

#include <sys/mman.h>

enum {
    WORK_MAX = 100000,
    WORK_PER_TRIAL = 10,
    WORK_PER_PROCESS = 50,
    WORK_PER_HANG = 4000,
    HANG_MS = 250,
    SHORT_HISTORY = 20
};

/* In shared memory. */
struct trial {
    struct history history;
    char failure[FAILURE_TEXT];
    uint32_t played;
};

struct shrinking {
    const struct subject *subject;
    struct player *player;
    struct history *best, *next;
    struct trial *trial;
    char failure[FAILURE_TEXT];
    bool hangs;
    uint64_t work, successes;
    int rc;
    struct dsdn_error *error;
};

static void copy_history(struct history *to, const struct history *from)
{
    to->opening = from->opening;
    to->cnt = from->cnt;
    for (uint32_t i = 0; i < from->cnt; i++)
        memcpy(&to->moves[i], &from->moves[i], move_size(&from->moves[i]));
}

/* ---- trials ---- */

static int play_trial(const void *self, const char *path, struct dsdn_text *report,
                      struct dsdn_fixture_result *result, struct dsdn_error *error)
{
    const struct shrinking *s = self;
    struct trial *t = s->trial;
    (void)path, (void)report, (void)result;
    int rc = player_begin(s->player, t->history.opening, error);
    while (!rc && t->played < t->history.cnt && s->player->result == PLAYER_APPLIED)
        rc = player_move(s->player, &t->history.moves[t->played++], error);
    if (s->player->result == PLAYER_FAILED) memcpy(t->failure, s->player->failure, sizeof t->failure);
    return rc;
}

static void note_death(void *self, const struct dsdn_suite_verdict *v)
{
    struct trial *t = self;
    if (v->died) (void)snprintf(t->failure, sizeof t->failure, "%.200s", v->error.message);
}

/* Only native code needs a process of its own.  A history that cannot be played does not fail. */
static void run_trial(struct shrinking *s)
{
    const struct dsdn_rules *rules = s->subject->catalogue->rules;
    struct dsdn_suite_job job = s->subject->limits;
    s->trial->failure[0] = 0;
    s->trial->played = 0;
    s->work += WORK_PER_TRIAL + s->next->cnt;
    if (player_open(s->player, s->next->opening, NULL)) return;
    if (rules && rules->module.len) {
        (void)play_trial(s, NULL, NULL, NULL, NULL);
        return;
    }
    job.run = play_trial;
    job.self = s;
    if (s->hangs) job.rule_ms = HANG_MS;
    s->rc = dsdn_suite_run_one(".", &job, note_death, s->trial, s->error);
    s->work += strstr(s->trial->failure, "time limit") ? WORK_PER_HANG : WORK_PER_PROCESS;
}

static bool may_go_on(const struct shrinking *s)
{
    return !s->rc && s->work < WORK_MAX && !(s->subject->limits.stop && *s->subject->limits.stop);
}

/* Judges the changes to s->next.  Afterwards it equals s->best again. */
static bool try_change(struct shrinking *s)
{
    const bool is_tried = may_go_on(s);
    if (is_tried) run_trial(s);
    const bool is_same = is_tried && strcmp(s->trial->failure, s->failure) == 0;
    s->next->cnt = s->trial->played;
    s->successes += is_same;
    copy_history(is_same ? s->best : s->next, is_same ? s->next : s->best);
    return is_same;
}

static void split(const struct shrinking *s, const struct move *m, struct parts *parts)
{
    move_split(m, &s->subject->catalogue->events->events[m->event], parts);
}

/* ---- fewer moves ---- */

/* A history that loses its upgrade begins with the newest rules. */
static void remove_moves(struct shrinking *s, uint32_t first, uint32_t end)
{
    struct history *h = s->next;
    for (uint32_t i = first; i < end; i++)
        if (h->moves[i].kind == MOVE_UPGRADE) h->opening.version = s->subject->catalogue->version;
    for (uint32_t i = end; i < h->cnt; i++)
        memcpy(&h->moves[first + i - end], &h->moves[i], move_size(&h->moves[i]));
    h->cnt -= end - first;
}

static void remove_runs(struct shrinking *s)
{
    for (uint32_t width = s->best->cnt / 2; width; width /= 2)
        for (uint32_t first = s->best->cnt; first && may_go_on(s);) {
            const uint32_t end = first < s->best->cnt ? first : s->best->cnt;
            first = end > width ? end - width : 0;
            remove_moves(s, first, end);
            try_change(s);
        }
}

static void remove_idle_moves(struct shrinking *s)
{
    for (uint32_t i = s->next->cnt; i-- > 1;)
        if (!s->next->moves[i - 1].had_effect) remove_moves(s, i - 1, i);
    try_change(s);
}

/* Two moves may cancel each other. */
static void remove_pairs(struct shrinking *s)
{
    for (uint32_t a = 0; s->best->cnt <= SHORT_HISTORY && a < s->best->cnt; a++)
        for (uint32_t b = a + 1; b + 1 < s->best->cnt; b++) {
            remove_moves(s, b, b + 1);
            remove_moves(s, a, a + 1);
            try_change(s);
        }
}

/* ---- plainer values ---- */

/* Replaces a number in moves [first, end): in every field, or in those that are called `name`. */
static void replace_number(struct shrinking *s, uint32_t first, uint32_t end, const char *name, uint64_t old,
                           uint64_t new)
{
    struct parts parts;
    for (struct move *m = s->next->moves + first; m < s->next->moves + end; m++) {
        split(s, m, &parts);
        for (const struct part *p = parts.all; p < parts.all + parts.cnt; p++)
            if (p->kind == PART_NUMBER && p->number == old && (!name || strcmp(p->field->name, name) == 0))
                memcpy(m->payload + p->at, &new, p->end - p->at);
    }
}

static bool lower_number(struct shrinking *s, uint32_t move, const struct part *p)
{
    uint64_t power = 1;
    while (power <= p->number / 10) power *= 10;
    const uint64_t plainer[] = {1, 2, 10, 1000, power / 1000, power / 10, power, p->number / power * power};
    for (size_t i = 0; p->number != UINT64_MAX && i < sizeof plainer / sizeof *plainer; i++) {
        if (plainer[i] >= p->number || (i && plainer[i] <= plainer[i - 1]) ||
            (p->field->kind == DSDN_K_time && i))
            continue;
        replace_number(s, 0, s->next->cnt, NULL, p->number, plainer[i]);
        if (try_change(s)) return true;
        replace_number(s, move, move + 1, p->field->name, p->number, plainer[i]);
        if (try_change(s)) return true;
    }
    return false;
}

/* Removes some content of a text or list, and gives it a new count. */
static bool cut(struct shrinking *s, uint32_t move, const struct part *whole, uint32_t count, uint32_t from,
                uint32_t to)
{
    const struct move *old = &s->best->moves[move];
    struct move *m = &s->next->moves[move];
    uint8_t *out = mempcpy(dsdn_varint_put(m->payload + whole->begin, count), old->payload + whole->at,
                           from - whole->at);
    m->len = (uint32_t)((uint8_t *)mempcpy(out, old->payload + to, old->len - to) - m->payload);
    return try_change(s);
}

static bool simplify_part(struct shrinking *s, uint32_t move, const struct parts *parts, uint32_t place)
{
    enum { PLAIN_LEN = 4 };
    const struct part *p = &parts->all[place];
    const uint32_t len = p->end - p->at;
    if (p->kind == PART_NUMBER) return lower_number(s, move, p);
    for (uint32_t item = place + 1; p->kind == PART_LIST && item < p->next; item = parts->all[item].next)
        if (cut(s, move, p, (uint32_t)p->number - 1, parts->all[item].begin, parts->all[item].end))
            return true;
    if ((p->field->kind != DSDN_K_str && p->field->kind != DSDN_K_bytes) || len <= PLAIN_LEN) return false;
    return cut(s, move, p, 0, p->at, p->end) || cut(s, move, p, len / 2, p->at + len / 2, p->end);
}

static void simplify_values(struct shrinking *s)
{
    struct parts parts;
    for (uint32_t move = 0; move < s->best->cnt; move++)
        for (uint32_t place = 0; move < s->best->cnt && may_go_on(s);) {
            split(s, &s->best->moves[move], &parts);
            if (place >= parts.cnt) break;
            place += !simplify_part(s, move, &parts, place);
        }
}

/* Where rules number their rows, removing an event lowers the numbers that later ones must use. */
static bool remove_and_renumber(struct shrinking *s, uint32_t move)
{
    struct parts parts;
    bool tried[HISTORY_MOVES_MAX] = {true};
    for (uint32_t later = move + 1; later < s->best->cnt; later++) {
        split(s, &s->best->moves[later], &parts);
        for (const struct part *p = parts.all; p < parts.all + parts.cnt; p++) {
            if (p->kind != PART_NUMBER || p->number > later || tried[p->number] || !may_go_on(s)) continue;
            tried[p->number] = true;
            remove_moves(s, move, move + 1);
            replace_number(s, move, s->next->cnt, p->field->name, p->number, p->number - 1);
            if (try_change(s)) return true;
        }
    }
    return false;
}

/* ---- plainer batches ---- */

/* Moves a batch and all later ones, together with the times in events that lie there. */
static void shift_time(struct shrinking *s, uint32_t first, uint64_t by_ms)
{
    const uint64_t from_ms = s->next->moves[first].time_ms;
    struct parts parts;
    for (uint32_t i = 0; i < s->next->cnt; i++) {
        struct move *m = &s->next->moves[i];
        if (i >= first) m->time_ms += by_ms;
        split(s, m, &parts);
        for (const struct part *p = parts.all; p < parts.all + parts.cnt; p++)
            if (p->field->kind == DSDN_K_time && p->number - from_ms < DSDN_STORY_BEGIN_MS)
                dsdn_store64(m->payload + p->at, p->number + by_ms);
    }
}

static void simplify_batch(struct shrinking *s, uint32_t move)
{
    static const uint64_t gaps[] = {1000, 60000, 3600000, 86400000};
    const uint64_t before = move ? s->best->moves[move - 1].time_ms : dsdn_story_start(&s->player->story);
    const uint64_t gap = s->best->moves[move].time_ms - before;
    for (size_t i = 0; i < sizeof gaps / sizeof *gaps && gaps[i] != gap && (!i || gaps[i] < gap); i++) {
        shift_time(s, move, gaps[i] - gap);
        if (try_change(s)) break;
    }
    if (move >= s->best->cnt || s->best->moves[move].kind != MOVE_EVENT) return;
    s->next->moves[move].kind = MOVE_WAIT;
    try_change(s);
}

static void simplify_frame(struct shrinking *s)
{
    struct history *h = s->next;
    s->work = 0;
    h->opening.has_primary = false;
    try_change(s);
    for (struct move *m = h->moves; m < h->moves + h->cnt; m++) {
        m->nonce = !dsdn_zero32(m->author);
        for (const struct move *before = h->moves; m->nonce && before < m; before++)
            m->nonce += before->kind == MOVE_EVENT && dsdn_equal32(before->author, m->author);
    }
    try_change(s);
}

/* A loop that hangs might end in time with a lower number, so its values stay. */
static void shrink(struct shrinking *s)
{
    remove_idle_moves(s);
    for (uint64_t before = UINT64_MAX; before != s->successes && may_go_on(s);) {
        before = s->successes;
        remove_runs(s);
        if (s->hangs || before != s->successes) continue;
        for (uint32_t move = 0; move < s->best->cnt;) move += !remove_and_renumber(s, move);
        for (uint32_t move = 0; move < s->best->cnt && may_go_on(s); move++) simplify_batch(s, move);
        simplify_values(s);
        remove_pairs(s);
    }
    simplify_frame(s);
}

int history_shrink(const struct subject *subject, struct history *history, struct dsdn_error *error)
{
    struct trial *trial =
        mmap(NULL, sizeof *trial, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (trial == MAP_FAILED) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for shrinking a story");
    struct player player = {.subject = subject};
    struct shrinking s = {.subject = subject,
                          .player = &player,
                          .best = history,
                          .next = &trial->history,
                          .trial = trial,
                          .error = error};
    copy_history(s.next, history);
    run_trial(&s);
    memcpy(s.failure, trial->failure, sizeof s.failure);
    s.hangs = strstr(s.failure, "time limit") != NULL;
    if (s.failure[0]) shrink(&s);
    player_free(&player);
    (void)munmap(trial, sizeof *trial);
    return s.rc;
}
