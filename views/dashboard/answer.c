#include "views/dashboard/answer.h"

#include "log/text/paths.h"
#include "views/words/reasons.h"

void offer(struct first_few *f, const void *item)
{
    uint32_t at = f->cnt;
    while (at && f->order(item, f->items[at - 1]) < 0) at--;
    if (at == LIST_MAX) return;
    uint32_t moved = (f->cnt < LIST_MAX ? f->cnt : LIST_MAX - 1) - at;
    memmove(&f->items[at + 1], &f->items[at], moved * sizeof *f->items);
    f->items[at] = item;
    f->cnt += f->cnt < LIST_MAX;
}

void node_members(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    const uint8_t *zone = dsdn_zone_at(s, n->zone)->name;
    dsdn_text_member_hex(t, "id", n->id, 32);
    dsdn_text_key(t, "label");
    dsdn_text_bytes(t, n->label, n->label_len);
    dsdn_text_key(t, "zone");
    dsdn_text_bytes(t, zone, strnlen((const char *)zone, 32));
}

void node_json(struct dsdn_text *t, const struct dsdn_state *s, uint32_t node)
{
    if (node == DSDN_NO_ROW) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    node_members(t, s, dsdn_node_at(s, node));
    dsdn_text_close(t, '}');
}

void member_time(struct dsdn_text *t, const char *key, uint64_t ms)
{
    dsdn_text_key(t, key);
    if (ms)
        dsdn_text_u64(t, ms);
    else
        dsdn_text_null(t);
}

/* "=KEY" matches only that key, and no node that has taken it as its name. */
static bool is_exact(const char *find)
{
    return *find == '=' && strlen(find + 1) == 64;
}

bool wanted_key(const uint8_t key[32], const char *find)
{
    char text[65];
    dsdn_hex_encode(key, 32, text);
    find += is_exact(find);
    return strncasecmp(text, find, strlen(find)) == 0;
}

bool wanted_node(const struct dsdn_row_node *n, const char *find)
{
    char label[129];
    size_t len = n->label_len < sizeof label ? n->label_len : sizeof label - 1;
    if (!*find || wanted_key(n->id, find) || wanted_key(n->operator, find)) return true;
    memcpy(label, n->label, len);
    label[len] = 0;
    return !is_exact(find) && strcasestr(label, find) != NULL;
}

uint64_t time_of_batch(const struct history *h, uint32_t batch)
{
    uint32_t number;
    return history_find(h, h->first + batch - 1, &number)->time_ms;
}

void put_code(struct dsdn_text *t, uint16_t code)
{
    struct reason why = reason_of(DSDN_PRECONDITION(code));
    const char *const texts[] = {code ? why.code : NULL, code ? why.meaning : NULL};
    for (int i = 0; i < 2; i++) {
        dsdn_text_key(t, i ? "meaning" : "code");
        if (texts[i])
            dsdn_text_string(t, texts[i]);
        else
            dsdn_text_null(t);
    }
}

void back_json(struct dsdn_text *t, uint8_t back, uint16_t code)
{
    static const char *const names[] = {[BACK_UNSIGNED] = "unsigned",
                                        [BACK_LOST] = "lost",
                                        [BACK_REFUTED] = "refuted",
                                        [BACK_UNCLAIMED] = "unclaimed"};
    dsdn_text_key(t, "cause");
    if (back)
        dsdn_text_string(t, names[back]);
    else
        dsdn_text_null(t);
    put_code(t, code);
}

void answer_place(struct dsdn_text *t, const struct reader *r, const struct point *p)
{
    dsdn_text_member_u64(t, "first", r->history->first);
    dsdn_text_member_u64(t, "newest", r->history->now.sequence);
    dsdn_text_member_u64(t, "sequence", p->sequence);
    dsdn_text_member_u64(t, "time_ms", p->time_ms);
    dsdn_text_member_u64(t, "events", p->events);
    dsdn_text_member_u64(t, "height", p->height);
    dsdn_text_key(t, "trouble");
    if (r->trouble.code)
        dsdn_text_string(t, WITHOUT_PATHS(r->trouble.message));
    else
        dsdn_text_null(t);
}
