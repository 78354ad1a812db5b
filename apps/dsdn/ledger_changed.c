/* ledger_changed.c: shows the rows that a transaction changed, as the server has told them. */
#include "apps/dsdn/ledger_sending.h"

#include "log/typed.h"

#include <stdlib.h>
#include <unistd.h>

/* Users wrote the keys and the rows, so nothing of them may act on a terminal. */
static void print_shown(const char *text, const char *end)
{
    char *copy = text ? strdup(text) : nullptr;
    if (copy) copy[dsdn_shown(copy, strlen(copy))] = 0;
    printf("%s%s", copy ? copy : "?", end);
    free(copy);
}

static void print_change(const json_t *change)
{
    const json_t *row = json_object_get(change, "row");
    char *text = json_dumps(row, 0);
    print_shown(json_string_value(json_object_get(change, "table")), " ");
    print_shown(json_string_value(json_object_get(change, "key")), ": ");
    print_shown(json_is_null(row) ? "deleted" : text, "\n");
    free(text);
}

static void put_json(struct dsdn_text *t, const char *value)
{
    dsdn_text_put(t, value, strlen(value));
    t->comma = true;
    t->after_key = false;
}

void sending_tell_changes(const struct sending *s)
{
    struct dsdn_json_document changes;
    const bool is_known = s->changes && !dsdn_json_load(&changes, s->changes, strlen(s->changes), nullptr);
    dsdn_text_key(answer_details(), "changes");
    if (!is_known) {
        dsdn_text_null(answer_details());
        if (s->request.shows_changes)
            (void)fputs("note: no server has told which rows were changed\n", stderr);
        return;
    }
    put_json(answer_details(), s->changes);
    if (s->lacks_changes) {
        dsdn_text_key(answer_details(), "changes_truncated");
        dsdn_text_bool(answer_details(), true);
    }
    if (s->request.shows_changes || isatty(STDOUT_FILENO)) {
        for (size_t i = 0; i < json_array_size(changes.root); i++)
            print_change(json_array_get(changes.root, i));
        if (s->lacks_changes) puts("and more rows, which the server has left out");
    }
    dsdn_json_unload(&changes);
}
