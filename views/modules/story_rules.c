/* story_rules.c: the WebAssembly rules that an extracted story has in its checkpoint and its batches. */
#include "views/ledger_rules.h"

#include "roles/fixture/fixture_extracted.h"

void ledger_rules_of_story(struct ledger_rules *r, const char *directory)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    struct dsdn_story story;
    if (!dsdn_extracted_in(directory) || dsdn_story_init(&story, directory, &ignored)) return;
    (void)ledger_rules_of_checkpoint(r, DSDN_FILE_IN(directory, DSDN_EXTRACTED_STATE));
    if (!dsdn_batches_read(&story, DSDN_FILE_IN(directory, DSDN_EXTRACTED_BATCHES), &ignored))
        for (uint32_t i = 0; i < story.batch_cnt; i++)
            ledger_rules_of_batch(r, story.batches[i].bytes.bytes, story.batches[i].bytes.len);
    dsdn_story_close(&story);
}
