/* write.c: a history as the text of a story. */
#include "products/audit/fuzz/history.h"

#include "log/choice.h"
#include "statemachine/ledger.h"
#include "statemachine/undo.h"

#include <inttypes.h>

struct writer {
    struct player player;
    struct dsdn_text *out;
    const struct move *move;
    struct parts parts;
    uint64_t version, time_ms;
};

void opening_write(const struct subject *subject, struct opening opening, const char *why,
                   struct dsdn_text *out)
{
    const struct example *example = &subject->examples[opening.example];
    dsdn_text_format(
        out, "title No rule fails in this history\nwhy   %s\ncatalogue %s\nprotocol %u.%u.%u\noutcomes any\n",
        why, subject->catalogue->name, (uint16_t)(opening.version >> 32), (uint16_t)(opening.version >> 16),
        (uint16_t)opening.version);
    if (opening.has_primary)
        dsdn_text_format(out, "primary story start=%" PRIu64 "\n", example->first_height);
    dsdn_text_put(out, example->network.bytes, example->network.len);
}

static const char *name_of(const struct writer *w, const uint8_t *key)
{
    const struct dsdn_story *s = &w->player.story;
    for (uint32_t i = 0; key && i < s->name_cnt; i++)
        if (s->names[i].kind == DSDN_STORY_KEY && dsdn_equal32(s->names[i].hash, key))
            return s->names[i].name;
    return NULL;
}

static void put_string(struct writer *w, struct dsdn_view text)
{
    w->out->comma = false;
    dsdn_text_bytes(w->out, text.bytes, text.len);
}

static void put_number(struct writer *w, const struct part *p)
{
    const struct dsdn_kind_info *kind = &dsdn_kinds[p->field->kind];
    const uint64_t since_genesis = p->number - dsdn_story_start(&w->player.story);
    struct dsdn_view name;
    if (kind->form == DSDN_FORM_AMOUNT) {
        dsdn_text_format(w->out, "{\"asset\": %u, \"units\": %" PRIu64 "}", w->move->payload[p->begin],
                         p->number);
    } else if (kind->form == DSDN_FORM_NUMBER && dsdn_choices_of(p->field->doc).declared &&
               dsdn_choice_name(p->field->doc, p->number, &name)) {
        put_string(w, name);
    } else if (p->field->kind == DSDN_K_time && since_genesis < DSDN_STORY_BEGIN_MS) {
        dsdn_text_format(w->out, "\"@");
        dsdn_story_put_duration(w->out, since_genesis);
        dsdn_text_format(w->out, "\"");
    } else if (kind->is_signed) {
        dsdn_text_format(w->out, "%" PRId64, (int64_t)p->number);
    } else {
        dsdn_text_format(w->out, "%" PRIu64, p->number);
    }
}

static void put_bytes(struct writer *w, const struct part *p)
{
    const struct dsdn_view bytes = {w->move->payload + p->at, p->end - p->at};
    const char *signer = name_of(w, move_marked_signer(w->move, p));
    char hex[2 * MOVE_PAYLOAD_MAX + 1];
    if (p->field->kind == DSDN_K_str) {
        put_string(w, bytes);
    } else if (dsdn_kinds[p->field->kind].width == 32 && dsdn_zero32(bytes.bytes)) {
        dsdn_text_format(w->out, "0");
    } else if (signer) {
        dsdn_text_format(w->out, "\"sign:%s\"", signer);
    } else {
        dsdn_hex_encode(bytes.bytes, bytes.len, hex);
        dsdn_text_format(w->out, "\"");
        dsdn_story_named(&w->player.story, hex, 2 * bytes.len, w->out);
        dsdn_text_format(w->out, "\"");
    }
}

/* The parts [first, end) as an object or an array. */
static void put_parts(struct writer *w, uint32_t first, uint32_t end, bool is_object)
{
    dsdn_text_put(w->out, is_object ? "{" : "[", 1);
    for (uint32_t i = first; i < end; i = w->parts.all[i].next) {
        const struct part *p = &w->parts.all[i];
        if (i > first) dsdn_text_format(w->out, ", ");
        if (is_object) dsdn_text_format(w->out, "\"%s\": ", p->field->name);
        switch (p->kind) {
        case PART_ABSENT: dsdn_text_format(w->out, "null"); break;
        case PART_NUMBER: put_number(w, p); break;
        case PART_BYTES: put_bytes(w, p); break;
        default: put_parts(w, i + 1, p->next, p->kind == PART_RECORD);
        }
    }
    dsdn_text_put(w->out, is_object ? "}" : "]", 1);
}

static void put_event(struct writer *w, const struct move *m, bool is_last)
{
    const struct dsdn_catalogue *catalogue = w->player.story.catalogue;
    const struct dsdn_event_desc *desc = &catalogue->events->events[m->event];
    const uint16_t code = DSDN_OUTCOME_CODE(m->outcome);
    if (dsdn_zero32(m->author))
        dsdn_text_format(w->out, "  authority\n");
    else
        dsdn_text_format(w->out, "  bundle author=%s nonce=%" PRIu64 "\n", name_of(w, m->author), m->nonce);
    dsdn_text_format(w->out, "    event %s ", desc->name);
    if (m->version != dsdn_event_newest(desc, w->version)) dsdn_text_format(w->out, "v%u ", m->version);
    if (code >= DSDN_RULE_CODES && !is_last)
        dsdn_text_format(w->out, "gives=%s ", dsdn_code_name(catalogue, code));
    w->move = m;
    move_split(m, desc, &w->parts);
    put_parts(w, 0, w->parts.cnt, true);
    dsdn_text_format(w->out, "\n");
}

static void put_batch(struct writer *w, const struct move *m)
{
    const struct dsdn_catalogue *catalogue = w->player.story.catalogue;
    const uint64_t gap = m->time_ms - w->time_ms, height = player_height_at(&w->player, m->time_ms);
    if (m->kind == MOVE_UPGRADE) {
        w->version = catalogue->version;
        dsdn_text_format(w->out, "upgrade %u", DSDN_RULES_NUMBER(w->version));
    } else {
        dsdn_text_format(w->out, "batch");
    }
    if (gap != 1000 || catalogue->certified) {
        dsdn_text_format(w->out, " time=+%s", gap ? "" : "0s");
        if (gap) dsdn_story_put_duration(w->out, gap);
    }
    if (w->player.opening.has_primary)
        dsdn_text_format(w->out, " origin=%" PRIu64 " cursor=%" PRIu64 ".end", height, height);
    dsdn_text_format(w->out, "\n");
    w->time_ms = m->time_ms;
}

int history_write(const struct subject *subject, const struct history *history, const char *why,
                  struct dsdn_text *out, struct dsdn_error *error)
{
    struct writer w = {.player.subject = subject, .out = out, .version = history->opening.version};
    int rc = player_open(&w.player, history->opening, error);
    if (!rc) w.time_ms = dsdn_story_start(&w.player.story);
    opening_write(subject, history->opening, why, out);
    for (uint32_t i = 0; !rc && i < history->cnt; i++) {
        put_batch(&w, &history->moves[i]);
        if (history->moves[i].kind == MOVE_EVENT) put_event(&w, &history->moves[i], i + 1 == history->cnt);
    }
    if (!history->cnt) dsdn_text_format(out, "batch\n");
    player_free(&w.player);
    return rc ? rc : dsdn_text_status(out, error);
}
