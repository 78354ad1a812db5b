/* link: --wrap=wallet_send --wrap=trade_send --wrap=client_faucet --wrap=dsdn_pay_rent
   --wrap=dsdn_withdraw_rent --wrap=dsdn_renew_rent --wrap=client_node_register --wrap=client_node_update
   --wrap=client_node_retire --wrap=wallet_node_stats --wrap=client_certify --wrap=client_run_on_terms
   --wrap=client_multiply --wrap=dsdn_get_result --wrap=deploy_project --wrap=deploy_rollback
   --wrap=deploy_exec --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep --wrap=dsdn_engine_apply
   --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up --wrap=follower_turn
   --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync --wrap=dsdn_follow_store
   --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
   --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
   --wrap=adoption_code_parse --wrap=client_adopt_plan --wrap=client_adopt --wrap=client_accuse
   --wrap=dsdn_program_load --wrap=dsdn_program_check_processor --wrap=client_job_measure
   --wrap=client_job_bill --wrap=dsdn_wasm_traffic
   --wrap=isatty --wrap=dsdn_save_data
   --wrap=client_product_of --wrap=client_product_reject --wrap=client_rent_is_due
   --wrap=dsdn_get_rent --wrap=client_soft_allow --wrap=client_manifest_declare
   --wrap=client_job_run --wrap=client_job_try --wrap=client_job_taken
   --wrap=dsdn_wasi_folder_claim --wrap=client_trail_add_subject */
/* The command line of dsdn: tokens, rent, nodes and workloads (docs/man/dsdn.1). */
#include "tests/apps/dsdn_rig.h"

#include "products/compute/client/deploy/run.h"
#include "products/storage/client/files/manifest.h"
#include "client/money/faucet.h"
#include "client/money/rent.h"
#include "client/operator/certify.h"
#include "client/operator/operator.h"
#include "client/wallet/node_stats.h"
#include "client/wallet/trade.h"
#include "products/compute/client/work/job.h"
#include "products/compute/client/work/product.h"
#include "products/compute/client/work/workloads.h"
#include "products/compute/wasi/folder.h"

INSTEAD(int, wallet_send,
        (struct dsdn * a, struct wallet_order *order, const struct wallet_dialogue *d, struct preview *done,
         ERROR))
{
    static const char *const kinds[] = {"pay",          "delegate", "undelegate", "node-stake",
                                        "node-unstake", "stake",    "unstake",    "unjail",
                                        "commission",   "describe", "vote",       "bump"};
    const struct wallet_request *r = &order->request;
    TRACE("kind=%s value=%s reference=%s name=%s website=%s description=%s", kinds[r->kind],
          or_dash(r->value), or_dash(r->reference), or_dash(r->name), or_dash(r->website),
          or_dash(r->description));
    TRACE("writes=%d dry=%d preview=%d", a->use == AGENT_WRITES, d->dry_run,
          d->preview ? fileno(d->preview) : 0);
    TRACE("report=%d", d->report.out ? fileno(d->report.out) : 0);
    a->soft.promise.held = a->soft.suffices;
    *done = (struct preview){.amount = scripted("NOTHING") ? 0 : TOKEN, .fee = 2, .gas = 3};
    return d->confirm && !d->dry_run ? d->confirm(why) : scripted_result(why);
}

INSTEAD(int, trade_send,
        (struct dsdn * a, const struct trade_request *r, const struct wallet_dialogue *d, ERROR))
{
    TRACE("%s %s price=%s royalty=%s tier=%s node=%s name=%s hours=%d expires=%d linux=%d writes=%d asks=%d",
          r->verb, r->target, or_dash(r->price), or_dash(r->royalty), or_dash(r->tier), or_dash(r->node),
          or_dash(r->name), (int)r->hours, (int)r->expires_s, r->programs, a->use == AGENT_WRITES,
          d->confirm != NULL);
    return scripted_result(why);
}

INSTEAD(int, client_faucet,
        (struct dsdn * a, const uint8_t to[32], uint64_t units, struct faucet_payment *paid, ERROR))
{
    (void)a;
    TRACE("faucet %s %" PRIu64, who(to), units);
    *paid = (struct faucet_payment){.faucet = {0xfa}, .id = {0x1d}, .units = 7};
    return scripted_result(why);
}

INSTEAD(int, dsdn_pay_rent, (struct dsdn * a, const uint8_t *owner, uint64_t units, ERROR))
{
    TRACE("pay %s %" PRIu64 " writes=%d", who(owner), units, a->use == AGENT_WRITES);
    return scripted_result(why);
}

INSTEAD(int, dsdn_withdraw_rent, (struct dsdn * a, uint64_t units, ERROR))
{
    (void)a;
    TRACE("withdraw %" PRIu64, units);
    return scripted_result(why);
}

INSTEAD(int, dsdn_renew_rent,
        (struct dsdn * a, const uint8_t *owner, uint32_t days, uint64_t limit, uint64_t *paid, ERROR))
{
    (void)a;
    TRACE("renew %s days=%u limit=%" PRIu64, who(owner), days, limit);
    *paid = scripted("NOTHING") ? 0 : TOKEN;
    return dsdn_equal32(owner, rig_key(BOB)) ? scripted_result(why) : DSDN_OK;
}

INSTEAD(int, client_node_register, (struct dsdn * a, const struct dsdn_registration *r, bool *active, ERROR))
{
    (void)a;
    TRACE("%s zone=%s address=%s label=%s gb=%d datacenter=%d", who(r->node->public_key), r->zone, r->address,
          or_dash(r->label), (int)r->capacity_gb, r->datacenter);
    *active = r->datacenter;
    return scripted_result(why);
}

INSTEAD(int, client_node_update,
        (struct dsdn * a, uint32_t row, const char *zone, const char *address, uint64_t gb, ERROR))
{
    (void)a;
    TRACE("%s zone=%s address=%s gb=%d", who(dsdn_node_at(rig_state(), row)->id), or_dash(zone),
          or_dash(address), (int)gb);
    return scripted_result(why);
}

INSTEAD(int, client_node_retire,
        (struct dsdn * a, const struct retire_request *r, struct retire_result *result, ERROR))
{
    (void)a;
    TRACE("%s force=%d no_wait=%d", r->prefix, r->force, r->no_wait);
    *result = (struct retire_result){
        .left = !r->no_wait, .liable = r->force, .staked = scripted("NOTHING") ? 0 : TOKEN};
    return scripted_result(why);
}

INSTEAD(int, wallet_node_stats,
        (struct dsdn * a, const struct node_stats_request *r, const struct report *report, ERROR))
{
    (void)a, (void)report;
    TRACE("%s month=%s server=%s bandwidth=%s", r->node, r->month, r->server_cost, r->bandwidth_cost);
    return scripted_result(why);
}

INSTEAD(int, client_certify,
        (struct dsdn * a, const uint8_t node[32], struct certify_check checks[CERTIFY_CHECKS], ERROR))
{
    (void)a, (void)node;
    for (int i = 0; i < CERTIFY_CHECKS; i++)
        checks[i] = (struct certify_check){.name = "good", .result = CERTIFY_PASSED};
    if (scripted("FAILED")) checks[1] = (struct certify_check){.name = "bad", .result = CERTIFY_FAILED};
    if (scripted("UNTESTED")) checks[5] = (struct certify_check){.name = "open", .result = CERTIFY_UNTESTED};
    return scripted_result(why);
}

INSTEAD(int, client_run_on_terms,
        (struct dsdn * a, const struct dsdn_run_options *o, const struct work_terms *t, uint8_t workload[32],
         ERROR))
{
    (void)a;
    TRACE("run %s arguments=%zu first=%s input=%s store=%s wanted=%d", or_dash(o->program), o->argument_cnt,
          o->argument_cnt ? *o->arguments : "-", or_dash(o->input), or_dash(o->store), o->store_wanted);
    TRACE("steps=%d seconds=%u processes=%u memory=%u nodes=%u copies=%u days=%u fee=%d", (int)o->steps,
          o->seconds, o->processes, o->memory_mb, o->nodes, o->copies, o->days, (int)o->max_fee);
    TRACE("variables=%zu folders=%zu data=%s seed=%s time=%d reserve=%zu", o->environment_cnt, o->folder_cnt,
          or_dash(o->data), or_dash(o->seed), (int)o->start_s, o->reserve_mb);
    TRACE("auction=%d contract=%s model=%s public=%d", t->auction, or_dash(t->contract), or_dash(t->model), o->is_public);
    memset(workload, scripted("UNSENT") ? 0 : 0x11, 32);
    return scripted_result(why);
}

INSTEAD(int, client_multiply,
        (struct dsdn * a, const struct multiply_options *o, uint8_t (*workloads)[32], uint32_t *cnt, ERROR))
{
    (void)a;
    TRACE("paths=%u auction=%d contract=%s fee=%d copies=%u days=%u", o->path_cnt, o->terms.auction,
          or_dash(o->terms.contract), (int)o->max_fee, o->copies, o->days);
    memset(workloads[0], 0x11, 32);
    *cnt = 1;
    return scripted_result(why);
}

INSTEAD(int, dsdn_get_result,
        (struct dsdn * a, const uint8_t workload[32], bool with_store, struct dsdn_result **result, ERROR))
{
    (void)a, (void)workload;
    struct work_result *r = calloc(1, sizeof *r);
    TRACE("with_store=%d", with_store);
    r->result = (struct dsdn_result){.output = (const uint8_t *)"answer\n",
                                     .output_len = 7,
                                     .log = (const uint8_t *)"remark\n",
                                     .log_len = 7,
                                     .store = (const uint8_t *)"kept\n",
                                     .store_len = 5,
                                     .has_stderr = true,
                                     .failure = DSDN_ERROR_INIT};
    if (scripted("TRAPS")) dsdn_fail(&r->result.failure, DSDN_E_INCOMPLETE, "trapped");
    if (getenv("OUTPUT")) {
        r->result.output = (const uint8_t *)getenv("OUTPUT");
        r->result.output_len = strlen((const char *)r->result.output);
        r->result.has_stderr = false;
    }
    *result = &r->result;
    return scripted("STOPPED") ? dsdn_fail(why, DSDN_E_INTERRUPTED, "stopped") : DSDN_OK;
}

INSTEAD(int, deploy_project,
        (struct dsdn * a, const char *dir, const struct deploy_options *o, struct deployment *d,
         struct deploy_run *run, ERROR))
{
    (void)a, (void)run;
    *d = (struct deployment){.intent = {INTENT_STATIC, INTENT_NORMAL, INTENT_PUBLIC},
                             .url = "http://site",
                             .sent_files = 2,
                             .sent_bytes = 3};
    d->spec = intent_compile(d->intent);
    o->stage(o->self, 0, "first stage");
    if (o->may_publish) TRACE("consent=%d", o->may_publish(o->self, "n"));
    TRACE("deploy %s name=%s gateway=%s space=%u days=%u public=%d asks=%d", dir, or_dash(o->name),
          or_dash(o->gateway), o->space, o->days, o->is_public, o->may_publish != NULL);
    return scripted_result(why);
}

INSTEAD(int, deploy_rollback,
        (struct dsdn * a, const struct deploy_options *o, const char *at, struct deployment *d, ERROR))
{
    (void)a;
    *d = (struct deployment){.intent = {INTENT_STATIC, INTENT_NORMAL, INTENT_PUBLIC}, .time_ms = 61000};
    d->spec = intent_compile(d->intent);
    TRACE("rollback %s at=%s", o->name, or_dash(at));
    return scripted_result(why);
}

INSTEAD(int, deploy_exec, (struct dsdn * a, const struct deploy_options *o, struct deploy_run *run, ERROR))
{
    const struct dsdn_run_options *given = &o->running->request.run;
    const int32_t code = (int32_t)scripted("EXIT");
    struct work_result *r = calloc(1, sizeof *r);
    (void)a;
    TRACE("exec %s arguments=%zu first=%s input=%s", o->name, given->argument_cnt,
          given->argument_cnt ? *given->arguments : "-", or_dash(given->input));
    TRACE("memory=%u mode=%d private=%d", given->memory_mb, o->running->request.mode, o->privacy != NULL);
    r->result = (struct dsdn_result){.output = (const uint8_t *)"answer\n",
                                     .output_len = 7,
                                     .log = (const uint8_t *)"remark\n",
                                     .log_len = 7,
                                     .exited = code >= 0,
                                     .exit_code = (uint32_t)code,
                                     .failure = DSDN_ERROR_INIT};
    if (code) dsdn_fail(&r->result.failure, DSDN_E_INCOMPLETE, "trapped");
    *run = (struct deploy_run){.workload = {0xcd}, .result = &r->result};
    return scripted_result(why);
}

static void only_transfer_and_stake_sign_without_consent(void **unused)
{
    static const struct command_line lines[] = {
        {"pay CAROL 1 -q", 1, "no terminal to ask on|preview=2"},
        {"pay CAROL 1 -y --reference r", 0,
         "kind=pay value=1 reference=r|writes=1 dry=0 preview=2"},
        {"pay CAROL 1 -yq", 0, "preview=0"},
        {"pay CAROL 1 -n", 0, "writes=0 dry=1 preview=1"},
        {"pay CAROL 1 -n --json", 0, "preview=2|\"dry_run\":true|!\"balance\""},
        {"FAILS=INCOMPLETE pay CAROL 1 -y", 6, "kind=pay"},
        {"stake NODE 2 --yes", 0, "kind=node-stake value=2"},
        {"stake NODE 2 --withdraw --yes", 0, "kind=node-unstake"},
        {"delegate CAROL 1", 1, "kind=delegate"},
        {"undelegate CAROL all", 1, "kind=undelegate"},
        {"vote 1 yes", 1, "kind=vote value=yes"},
        {"unjail", 1, "kind=unjail"},
        {"bump 1{8}", 1, "kind=bump"},
        {"validator stake 1", 1, "kind=stake value=1"},
        {"validator unstake 1", 1, "kind=unstake"},
        {"validator commission 5", 1, "kind=commission"},
        {"validator describe --name n --website w --description d", 1,
         "kind=describe|name=n website=w description=d"},
        {"validator stake", 1, "`validator` takes"},
        {"validator describe x", 1, "`validator` takes"},
        {"delegations x", 1, "takes only `history`"},
        {"market order 2 --price p --tier t --node n --hours 3 --expires 4 --linux", 0,
         "order 2 price=p royalty=- tier=t node=n name=- hours=3 expires=4 linux=1 writes=1 asks=1|!warning"},
        {"market publish f --name n --royalty r -n", 0, "royalty=r|name=n|writes=0|!warning"},
        {"market order", 1, "`market` takes"},
        {"market book x", 1, "`market` takes"},
        {"market --owner CAROL", 1, "--owner is for the lists"},
        {"market cancel x --owner CAROL", 1, "--owner is for the lists"},
        {"faucet", 0, "faucet BOB 0"},
        {"faucet 2", 0, "faucet BOB 200000000"},
        {"faucet CAROL --json", 0, "faucet CAROL 0|\"amount\":\"7\""},
        {"faucet CAROL 2", 0, "faucet CAROL 200000000"},
        {"faucet CAROL x", 1, "not a number of tokens"},
        {"balance", 0, "space 1 has 5.00000000 tokens"},
        {"balance --owner CAROL", 0, "1000.00000000|!space 1"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void rent_covers_the_spaces_within_one_limit(void **unused)
{
    static const struct command_line lines[] = {
        {"rent --min-days 100", 0,
         "786432 bytes|lasts until  1970-04-11|grace from   1970-04-04|space 1      5.00000000 tokens "
         "available|!warning"},
        {"rent --owner CAROL", 0, "0.00000000 tokens are paid|!paid for"},
        {"rent --min-days 101", 6, "runs out on 1970-04-11"},
        {"DAYS_LATER=95 rent", 0, "tokens are owed|is in arrears|will be deleted on|!grace from"},
        {"rent pay 2 --owner CAROL", 0, "pay CAROL 200000000 writes=1|!space 1"},
        {"rent withdraw 2", 0, "withdraw 200000000"},
        {"rent withdraw all", 0, "withdraw 0"},
        {"rent renew", 0,
         "renew BOB days=0 limit=0|renew other days=0 limit=0|2.00000000 tokens paid|lasts until"},
        {"rent renew 3 --days 9 -q", 0,
         "renew BOB days=9 limit=300000000|renew other days=9 limit=200000000|!lasts until"},
        {"rent renew --json", 0, "\"renewed\":\"200000000\""},
        {"rent renew 1", 0, "!renew other"},
        {"rent renew --owner CAROL", 0, "renew CAROL|!renew other"},
        {"FAILS=INCOMPLETE rent renew --metrics -", 6, "renew other|scripted failure|dsdn_rent_debt_units"},
        {"FAILS=INTERRUPTED rent renew", 5, "!renew other"},
        {"rent --metrics missing/file", 2, "missing"},
        {"rent --metrics - --json", 1, "cannot both go"},
        {"rent dismiss", 2, "no file was lost"},
        {"rent dismiss 1", 1, "takes no amount"},
        {"rent dismiss --owner CAROL", 1, "only the owner"},
        {"rent withdraw 1 --owner CAROL", 1, "only the owner"},
        {"rent withdraw", 1, "or `all`"},
        {"rent pay all", 1, "needs a number"},
        {"rent pay 1 --days 9", 1, "--days is for"},
        {"rent other", 1, "unknown subcommand"},
        {"rent withdraw some", 1, "or `all`"},
        {"rent renew -q --json", 0, "\"balance\""},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void each_node_command_takes_its_own_options(void **unused)
{
    static const struct command_line lines[] = {
        {"node register --zone z --addr h:1", 0,
         "BOB zone=z address=h:1 label=- gb=100 datacenter=0|once the network admits it"},
        {"node register --zone z --addr h:1 --id i --capacity-gb 7 --datacenter --node-key @DAVE", 0,
         "DAVE zone=z address=h:1 label=i gb=7 datacenter=1|and active"},
        {"node register --zone z", 1, "needs --zone and --addr"},
        {"node register --addr h:1", 1, "needs --zone and --addr"},
        {"node register n", 1, "takes no NODE"},
        {"node update NODE --key @ALICE --zone z{32} --addr h{62}:1", 0,
         "NODE zone=z{32} address=h{62}:1 gb=0"},
        {"node update --node-key @NODE --key @ALICE --capacity-gb 7", 0, "NODE zone=- address=- gb=7"},
        {"node update --zone z{33}", 1, "1 to 32 bytes"},
        {"node update --addr h{63}:1", 1, "at most 64 bytes"},
        {"node update --addr h", 1, "HOST:PORT"},
        {"node update", 1, "needs --addr, --zone or"},
        {"node update --datacenter", 1, "takes no --datacenter"},
        {"node update --id i", 1, "takes no --id"},
        {"node update --force", 1, "takes no --force"},
        {"node update --no-wait", 1, "takes no --no-wait"},
        {"node retire --zone z", 1, "takes no --zone"},
        {"node retire --month m", 1, "takes no --month"},
        {"node retire n --node-key k", 1, "not both"},
        {"node retire --force --no-wait", 1, "not both"},
        {"node retire n m", 1, "only one NODE"},
        {"node retire n", 0, "n force=0 no_wait=0|may be switched off|1.00000000 --withdraw|!keep its data"},
        {"node retire n --force", 0, "force=1 no_wait=0|keep its data"},
        {"node retire n --no-wait", 0, "must keep running|!--withdraw"},
        {"node retire n --no-wait --json", 0, "\"left\":false,\"keep_data\":true"},
        {"node retire n --force --json", 0, "\"left\":true,\"keep_data\":true"},
        {"node stats n --month m --server-cost s --bandwidth-cost b", 0, "n month=m server=s bandwidth=b"},
        {"node adopt --id i{64}", 1, "needs the code"},
        {"node adopt --id i{65}", 1, "limited to 64"},
        {"node adopt a b --addr h:1", 1, "only one code"},
        {"node other", 1, "unknown subcommand"},
        {"certify NODE", 0, "result    passed"},
        {"UNTESTED=1 certify NODE", 6, "result    untested|`open` is untested"},
        {"UNTESTED=1 FAILED=1 certify NODE", 3, "result    failed|`bad` failed"},
        {"certify verify a", 1, "use `certify NODE`"},
        {"claim 1{64} --author CAROL", 1, "names another key"},
        {"receipt verify", 1, "use `receipt WORKLOAD`"},
        {"certify CAROL", 0, "!operator"},
        {"certify 0{8}", 1, "no node begins with"},
        {"certify NODE x", 1, "use `certify NODE`"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void workloads_get_their_options_and_pass_on_their_status(void **unused)
{
    static const struct command_line lines[] = {
        {"run p x y --input i --store s --store-after - --public", 0,
         "run p arguments=2 first=x input=i store=s wanted=1|with_store=1|workload "
         "1{64}|remark\nanswer\nkept"},
        {"run p -q --steps 4 --seconds 5 --processes 6 --memory 9 --nodes 2 --copies 7 --days 8 --fee 1 --public", 0,
         "steps=4 seconds=5 processes=6 memory=9 nodes=2 copies=7 days=8 fee=100000000|with_store=0|!remark"},
        {"run p --no-wait --env A=1 --env B=2 --dir d --data e --seed s --time 3 --reserve 4 --contract c --public", 0,
         "variables=2 folders=1 data=e seed=s time=3 reserve=4|auction=0 contract=c|1{64}|!with_store"},
        {"run --model m --auction x -o out --public", 0,
         "run - arguments=1 first=x|auction=1 contract=- model=m|!answer"},
        {"TRAPS=1 run p --public", 6, "answer|trapped"},
        {"STOPPED=1 run p --public", 5, "`dsdn result 1{64}`"},
        {"FAILS=INTERRUPTED run p --public", 5, "`dsdn status 1{64}`"},
        {"FAILS=INTERRUPTED UNSENT=1 run p --public", 5, "scripted failure"},
        {"run p -o d --public", 1, "not a valid path|!run p"},
        {"run p --store-after missing/file --public", 2, "!run p"},
        {"run p --fee 0 --public", 1, "--fee must be"},
        {"run p --env A --public", 1, "--env"},
        {"run p --env =1 --public", 1, "--env"},
        {"run", 1, "needs a PROGRAM"},
        {"run p -q", 1, "choose who may read this run: --public|--private|--local|!run p"},
        {"run --model m --auction", 1, "choose who may read|!run -"},
        {"run p --public --private", 1, "--public and --private contradict|!run p"},
        {"run p --public --on any", 1, "--public and --on contradict|!run p"},
        {"run p --public --local", 1, "--public and --local contradict"},
        {"run --repeat w --public", 1, "--public has no effect"},
        {"multiply a b", 1, "choose who may read|!--private|!paths="},
        {"multiply a b --public --local", 1, "contradict"},
        {"run --model m --local", 1, "without --local"},
        {"FAILS=IO multiply a b c --no-wait --auction --contract c --fee 1 --copies 2 --days 4 --public", 2,
         "paths=3 auction=1 contract=c fee=100000000 copies=2 days=4|1{64}"},
        {"multiply a b --public", 0, "answer"},
        {"multiply a b c --public", 1, "need --no-wait"},
        {"multiply a b c --no-wait --local", 1, "--no-wait has no effect"},
        {"FAILS=IO deploy", 2, "deploy . name=- gateway=- space=0 days=0 public=0 asks=0|!Deployed"},
        {"FAILS=IO deploy d --name n --gateway g --space 2 --days 3 --public", 2,
         "deploy d name=n gateway=g space=2 days=3 public=1"},
        {"FAILS=IO deploy --rollback n --at s", 2, "rollback n at=s"},
        {"deploy --rollback", 1, "needs the name"},
        {"deploy --rollback n", 0, "Restored the deployment of 1970-01-01T00:01:01Z|!Deployed"},
        {"deploy --at s", 1, "--at is for --rollback"},
        {"exec n x y --input i", 0, "exec n arguments=2 first=x input=i|remark\nanswer"},
        {"exec n --private --fast --memory 900", 0, "memory=900 mode=2 private=1"},
        {"deploy --public --on any", 0, "public=1"},
        {"deploy --public --private", 1, "contradict"},
        {"deploy --no-wait", 1, "a deployment waits"},
        {"deploy --rollback n --fast", 1, "--fast"},
        {"EXIT=7 exec n -q", 7, "answer|!remark"},
        {"EXIT=256 exec n --json", 255, "\"ok\":true,\"exit_status\":255|\"exit_code\":256"},
        {"EXIT=-1 exec n --json", 6, "\"exit_code\":null|trapped"},
        {"multiply a b --no-wait --public", 0, "1{64}|!answer"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, adoption_code_parse, (const char *text, struct adoption_code *code, ERROR))
{
    memcpy(code->node, rig_key(NODE_0), 32);
    return strcmp(text, "bad") != 0 ? DSDN_OK : dsdn_fail(why, DSDN_E_USAGE, "mistyped");
}

INSTEAD(int, client_adopt_plan,
        (struct dsdn * a, const struct adopt_changes *c, struct adopt_node *nodes, uint32_t cnt,
         struct dsdn_price *price, ERROR))
{
    (void)a, (void)why;
    TRACE("codes=%u zone=%s address=%s label=%s gb=%d", cnt, or_dash(c->zone), or_dash(c->address),
          or_dash(c->label), (int)c->capacity_gb);
    nodes->terms = (struct adoption_terms){.zone = "z\033", .address = "h:2", .capacity_gb = 4};
    nodes->stake = TOKEN;
    nodes->registered = scripted("KNOWN");
    *price = (struct dsdn_price){.amount = nodes->registered ? 0 : 2 * TOKEN, .balance = 3 * TOKEN};
    return DSDN_OK;
}

INSTEAD(int, client_adopt, (struct dsdn * a, struct adopt_node *nodes, uint32_t cnt, ERROR))
{
    (void)a, (void)cnt;
    nodes->registered = true;
    if (getenv("STATUS")) {
        struct dsdn_state *s = (struct dsdn_state *)(uintptr_t)rig_state();
        dsdn_node_edit(s, dsdn_node_find(s, rig_key(NODE_0)))->status =
            scripted("STATUS") ? DSDN_NODE_CLOSED : DSDN_NODE_PENDING;
    }
    return scripted_result(why);
}

static void adoption_shows_its_plan_and_what_was_registered(void **unused)
{
    static const struct command_line lines[] = {
        {"node adopt c --zone y --addr h:1 --id i --capacity-gb 7 --json --yes", 0,
         "codes=1 zone=y address=h:1 label=i gb=7|!z\033|address h:2, capacity 4 GiB, stake 1.00000000|up to "
         "2.00000000 of your 3.00000000|\"nodes\":[{"},
        {"KNOWN=1 node adopt c", 0, "registered and active|!stake"},
        {"FAILS=IO node adopt c d --yes", 2, "codes=2|registered and active"},
        {"node adopt c bad", 1, "code 2: mistyped|!codes=2"},
        {"node adopt bad", 1, "mistyped|!code 1"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, dsdn_program_load,
        (struct dsdn_view image, struct dsdn_view input, struct dsdn_workload_ids *ids, ERROR))
{
    (void)image, (void)input, (void)ids;
    return scripted_result(why);
}

INSTEAD(int, dsdn_program_check_processor, (struct dsdn_view image, bool here, ERROR))
{
    (void)image, (void)here, (void)why;
    return DSDN_OK;
}

INSTEAD(int, client_job_measure, (struct job * j, struct job_measures *took, ERROR))
{
    (void)j, (void)why;
    *took = (struct job_measures){.run_ms = 4, .processor_ms = 5};
    return DSDN_OK;
}

INSTEAD(int, client_job_bill, (const struct job *j, struct dsdn *a, struct job_bill *bill, ERROR))
{
    (void)j, (void)a, (void)why;
    *bill = (struct job_bill){.least = 1, .most = 20, .files = 3};
    return DSDN_OK;
}

INSTEAD(struct dsdn_wasm_traffic, dsdn_wasm_traffic, (const struct dsdn_wasm_run *run))
{
    (void)run;
    return (struct dsdn_wasm_traffic){.read = 6, .written = 7};
}

INSTEAD(int, client_job_run, (struct job * j, struct dsdn_result **result, ERROR))
{
    if (!scripted("LOGS")) return __real_client_job_run(j, result, why);
    if (j->workload.log) j->workload.log(NULL, "lively", 4);
    return __wrap_dsdn_get_result(NULL, rig_key(BOB), false, result, why);
}

static void an_estimate_of_a_program_includes_its_run(void **unused)
{
    /* (module (memory 1) (func (export "dsdn_run") (result i32) i32.const 0 drop i32.const 0)) */
    static const uint8_t module[] = "\0asm\1\0\0\0\1\5\1\x60\0\1\x7f\3\2\1\0\5\3\1\0\1\7\14\1\10dsdn_run\0\0"
                                    "\12\11\1\7\0\x41\0\x1a\x41\0\13";
    static const struct command_line lines[] = {
        {"estimate module --json", 0,
         "\"memory_bytes\":65536,\"read_bytes\":6,\"written_bytes\":7,\"steps_max\"|"
         "\"heavy\":false,\"run_cost_max\":\"20\",\"run_files_cost\":\"3\",\"cannot_run\"|"
         "\"free_bytes\":\"322122544200\"|\"rent_due\":\"26049600\""},
        {"estimate module --measure --nodes 3", 0,
         "0.00000020 tokens, on 3 nodes|0.00000023 tokens, including 0.00000003|not now|!pass "
         "--steps|!limits"},
        {"estimate module --nodes 3", 0, "in all|!to pay now|!the balance is|!That is for"},
        {"estimate module --input a", 0, "in all|!to pay now"},
        {"estimate module", 0, "to pay now|That is for `dsdn upload`|in all"},
        {"estimate module --steps 1", 6, "does not finish within --steps 1"},
        {"STEPS=4294967297 estimate module", 0, "pass --steps 4294967297|heavy"},
        {"STEPS=4294967297 estimate module --json", 0, "\"steps_max\":4294967297,\"heavy\":true"},
        {"STEPS=4294967297 estimate module --steps 4294967297", 0, "!pass --steps"},
        {"STEPS=4294967296 TRY_MS=1000 estimate module", 0,
         "4294967296, measured|65536 bytes at its peak|6 bytes of input|7 bytes to output|!pass "
         "--steps|!heavy"},
        {"TRY_MS=1001 estimate module", 0, "pass --steps"},
        {"TAKEN=1 estimate module --json", 0, "!cannot_run"},
        {"estimate elf --measure", 0, "4 ms, and 5 ms of processor|--seconds 60 --memory 256 --processes 1"},
        {"estimate cut", 4, "!cannot run"},
        {"estimate elf", 0, "on 2 nodes|!measured"},
        {"estimate elf --measure --json", 0,
         "\"run_ms\":4,\"processor_ms\":5,\"seconds\":60,\"memory_mb\":256,\"processes\":1"},
        {"FAILS=FORMAT estimate elf --json", 0, "\"cannot_run\":\"scripted failure\""},
        {"FAILS=MALFORMED estimate elf", 0, "cannot run|!in all"},
        {"FAILS=TOO_LARGE estimate elf", 0, "cannot run"},
        {"FAILS=IO estimate elf", 2, ""},
        {"FAILS=FORMAT estimate elf --measure", 4, ""},
        {"FAILS=FORMAT estimate elf --input a", 4, ""},
        {"FAILS=FORMAT estimate elf --steps 1", 1, "--steps has no effect"},
        {"FAILS=FORMAT estimate elf --seconds 1", 4, ""},
        {"FAILS=FORMAT estimate elf --processes 1", 4, ""},
        {"FAILS=FORMAT estimate elf --memory 64", 4, ""},
        {"FAILS=FORMAT estimate elf --nodes 1", 4, ""},
        {"FAILS=FORMAT estimate elf --store a", 1, "--store"},
        {"run module --local --json", 0, "\"exit_code\":0|!run module"},
        {"run module --local --steps 1", 6, ""},
        {"LOGS=1 run elf --local", 0, "remark|answer"},
        {"LOGS=1 run elf --local -q", 0, "!remark|answer"},
        {"LOGS=1 run module --local", 0, "live\n|!remark"},
        {"LOGS=1 run module --local -q", 0, "!live"},
        {"estimate elf x", 1, "are for WASI programs"},
        {"run cut --key none --public", 4, ""},
        {"run module --key none --public", 2, "none"},
        {"run --model m --key none --public", 2, "none"},
    };
    (void)unused;
    spew(sub(&rig.home, "module").text, module, sizeof module - 1);
    spew(sub(&rig.home, "cut").text, module, 12);
    spew_private(sub(&rig.home, "elf").text, "\177ELF");
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, client_accuse,
        (struct dsdn * a, const char *const *journals, uint32_t cnt,
         void (*convicted)(void *, const struct dsdn_accusation *, uint64_t), void *self, ERROR))
{
    TRACE("%s writes=%d", journals[cnt - 1], a->use == AGENT_WRITES);
    if (cnt > 1)
        convicted(self, &(struct dsdn_accusation){.kind = DSDN_DISPUTE_BATCHES, .of.member = {0xab}}, 5);
    return scripted_result(why);
}

INSTEAD(int, client_manifest_declare,
        (struct dsdn * a, const struct client_manifest *m, const struct dsdn_row_manifest **row, ERROR))
{
    static const struct dsdn_row_manifest flagged = {.flagged = 1};
    if (!scripted("FLAGGED")) return __real_client_manifest_declare(a, m, row, why);
    *row = &flagged;
    return scripted_result(why);
}

static void accusations_and_manifests_have_their_members(void **unused)
{
    static const struct command_line lines[] = {
        {"accuse j --json", 0, "j writes=1|\"convicted\":[]|no new misbehavior"},
        {"accuse j k --json", 0, "\"member\":\"ab0{62}\",\"fault\"|\"slashed\":\"5\"|!no new"},
        {"FAILS=IO accuse j", 2, "!no new"},
        {"blocked 1{64} a.example --json", 0,
         "\"targets\":[{\"target\":\"1{64}\",\"entry\"|\"a.example\"|\"status\":\"allowed\"}"},
        {"blocked host a.example", 1, "is not a hash|!allowed"},
        {"FLAGGED=1 manifest m 1{64}", 0, "block is simulated"},
        {"FLAGGED=1 manifest m 1{64} --json", 0, "\"flagged\":true"},
        {"FLAGGED=1 FAILS=IO manifest m 1{64}", 2, "!in the log"},
        {"manifest m a.example", 1, "needs 1 to"},
        {"manifest m 1{64} --json", 0, "\"manifest\":\"|\"flagged\":false"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

/* TTY has a bit for each descriptor that is a terminal. */
INSTEAD(int, isatty, (int fd))
{
    return fd >= 0 && fd < 3 && scripted("TTY") >> fd & 1;
}

INSTEAD(int, dsdn_save_data, (const struct dsdn_result *result, const char *folder, ERROR))
{
    (void)result;
    TRACE("saved %s", folder);
    return scripted("UNSAVED") ? dsdn_fail(why, DSDN_E_IO, "not saved") : DSDN_OK;
}

static void a_terminal_is_asked_and_gets_no_control_characters(void **unused)
{
    static const struct command_line lines[] = {
        {"TTY=5 STDIN=yes pay CAROL 1", 0, "Sign and send?"},
        {"TTY=5 STDIN=capital pay CAROL 1", 0, ""},
        {"TTY=5 STDIN=a pay CAROL 1", 5, "nothing was signed"},
        {"STDIN=public run p", 1, "choose who may read|!run p"},
        {"TTY=5 STDIN=public run p", 0, "Who may read|  private  |run p|public=1"},
        {"TTY=5 STDIN=yes run p", 5, "nothing was run|!run p"},
        {"TTY=5 STDIN=local run p --nodes 2", 1, "--nodes has no effect"},
        {"TTY=5 STDIN=local run --model m", 1, "without --local"},
        {"TTY=5 STDIN=public multiply a b", 0, "Who may read|!  private  |answer"},
        {"TTY=5 STDIN=private multiply a b", 5, "nothing was run|!paths="},
        {"TTY=5 STDIN=local run missing.wasm", 2, "missing.wasm|!run missing"},
        {"TTY=3 STDIN=yes pay CAROL 1", 1, "no terminal"},
        {"TTY=6 STDIN=yes pay CAROL 1", 1, "no terminal"},
        {"LOG_FAILS=IO pay CAROL 1 -y", 2, "!kind=pay"},
        {"TTY=2 OUTPUT=-\033-\n\nb run p -o - --public", 0, "!\033|-\n\nb\n|!remark"},
        {"TTY=2 OUTPUT=-{4096}b\n run p --public", 0, "-{100}b\n|!b\n\n"},
        {"OUTPUT=-\033b run p --public", 0, "\033b|!b\n"},
        {"FULL=1 run p --public", 2, "writing standard output"},
        {"run p --json --public", 0, "\"output\":\"answer\\n\""},
        {"run p -o cut --json --public", 0, "\"output_file\":\"cut\""},
        {"run p -o a/b --public", 1, "not a valid path"},
        {"run p -o /dev/null --data d --public", 0, "with_store=1|saved d|!answer"},
        {"UNSAVED=1 TRAPS=1 run p --data d --public", 2, "answer|not saved"},
        {"TTY=5 node adopt c", 5, "Continue?|!is registered"},
        {"TTY=5 STDIN=a node adopt c", 5, "nothing was signed"},
        {"TTY=5 STDIN=capital node adopt c", 0, "is registered"},
        {"TTY=5 STDIN=yes node adopt c", 0, ""},
        {"TTY=5 node adopt c --yes", 0, "is registered|!Continue"},
        {"TTY=5 node adopt c --dry-run", 0, "stake and fees|!Continue|!is registered"},
        {"node adopt c --quiet", 1, "Add --yes|!is registered"},
        {"node adopt c --yes", 0, "is registered"},
        {"node retire --dry-run", 1, "takes no --dry-run"},
        {"TTY=5 node adopt c --force", 0, "!Continue"},
        {"TTY=5 KNOWN=1 node adopt c", 0, "!Continue"},
        {"TTY=5 STDIN=yes deploy", 0, "first stage|Publish n?|consent=1|Deployed!|http://site"},
        {"TTY=5 STDIN=capital deploy --json", 0, "consent=1|\"sent_files\":2,\"sent_bytes\":3"},
        {"TTY=5 STDIN=a deploy", 0, "consent=0"},
        {"TTY=5 deploy", 0, "consent=0"},
        {"TTY=3 deploy", 0, "asks=0"},
        {"TTY=6 deploy", 0, "asks=0"},
        {"TTY=2 car export dsdn://abc", 1, "is a terminal"},
    };
    (void)unused;
    spew_private(sub(&rig.home, "yes").text, "y\n");
    spew_private(sub(&rig.home, "public").text, "public\n");
    spew_private(sub(&rig.home, "private").text, "private\n");
    spew_private(sub(&rig.home, "local").text, "local\n");
    spew_private(sub(&rig.home, "capital").text, "Yes\n");
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(const struct product_result *, client_product_of, (const struct dsdn_result *result))
{
    static struct product_result product = {.rows = 1, .columns = 1};
    product.proof_len = scripted("WRONG");
    return scripted("PRODUCT") ? &product : __real_client_product_of(result);
}

INSTEAD(int, client_product_reject,
        (struct dsdn * a, const struct product_result *p, bool refute, struct dsdn_text *t, ERROR))
{
    (void)a, (void)p, (void)t;
    return dsdn_fail(why, DSDN_E_PROOF, "refute=%d", refute);
}

static void a_wrong_product_is_not_printed(void **unused)
{
    static const struct command_line lines[] = {
        {"PRODUCT=1 OUTPUT=A{8} multiply a b --public", 0, "1094795585"},
        {"PRODUCT=1 OUTPUT=A{8} TRAPS=1 multiply a b --public", 6, "trapped"},
        {"PRODUCT=1 OUTPUT=A{8} WRONG=1 multiply a b --public", 3, "refute=0|!1094795585"},
        {"PRODUCT=1 WRONG=1 multiply a b --refute --public", 3, "refute=1"},
        {"PRODUCT=1 run p --store-after s --public", 1, "this is a matrix product"},
        {"PRODUCT=1 run p --data d --public", 1, "this is a matrix product"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(bool, client_rent_is_due, (const struct dsdn *a, const uint8_t owner[32], uint64_t days))
{
    return scripted("DUE_IN") ? days >= scripted("DUE_IN") : __real_client_rent_is_due(a, owner, days);
}

/* With SAME_RENT, the space has the rent of its owner. */
INSTEAD(int, dsdn_get_rent, (struct dsdn * a, const uint8_t *owner, struct dsdn_rent_info *info, ERROR))
{
    int rc = __real_dsdn_get_rent(a, scripted("SAME_RENT") ? rig_key(BOB) : owner, info, why);
    if (info && scripted("USED_UP")) info->used_up = true;
    return rc;
}

INSTEAD(int, client_soft_allow, (struct dsdn * a, ERROR))
{
    (void)why;
    a->soft.suffices = true;
    return DSDN_OK;
}

static void only_what_was_paid_is_reported(void **unused)
{
    static const struct command_line lines[] = {
        {"DUE_IN=9 rent renew 1 --days 9", 6, "space 1 was not renewed"},
        {"NOTHING=1 rent renew", 0, "!renewed"},
        {"SAME_RENT=1 rent", 0, "786432 bytes last until 1970-04-11|!ran out"},
        {"SAME_RENT=1 USED_UP=1 rent", 0, "the rent ran out|!lasts until|!last until"},
        {"transfer CAROL 1 -y", 1, "unknown command"},
        {"pay CAROL 1 -y", 0, "report=1"},
        {"NOTHING=1 node retire --node-key @NODE", 0, "may be switched off|!--withdraw"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, client_job_try, (struct job * j, uint64_t steps, uint64_t ms, ERROR))
{
    int rc = __real_client_job_try(j, steps, ms, why);
    const char *taken = getenv("STEPS");
    if (taken) j->asks.steps_max = strtoull(taken, NULL, 10);
    rig.ticks += scripted("TRY_MS");
    return rc;
}

INSTEAD(int, client_job_taken, (const struct job *j, const struct dsdn *a, ERROR))
{
    return scripted("TAKEN") ? DSDN_OK : __real_client_job_taken(j, a, why);
}

INSTEAD(int, dsdn_wasi_folder_claim, (const char *folder, void (*waiting)(const char *), int *claim, ERROR))
{
    if (!scripted("CLAIMED")) return __real_dsdn_wasi_folder_claim(folder, waiting, claim, why);
    if (waiting) waiting(folder);
    return DSDN_E_LOCKED;
}

static void results_name_their_keys(void **unused)
{
    static const struct command_line lines[] = {
        {"faucet CAROL --json", 0,
         "\"faucet\":\"fa0{62}\",\"to\":\"<CAROL>\",\"id\":\"1d0{62}\"|\"table\":\"account\""},
        {"SUBJECTS=1 faucet CAROL", 0, "subject account <CAROL>"},
        {"SUBJECTS=1 rent --owner CAROL", 0, "!subject"},
        {"SUBJECTS=1 FLAGGED=1 manifest m 1{64}", 0, "subject manifest"},
        {"faucet", 0, "paid 0.00000007|in transaction 1d0{62}"},
        {"certify NODE", 0,
         "genesis   <GENESIS>\nbatches|node      <NODE>\noperator  <ALICE>\ngood      passed"},
        {"FAILED=1 certify NODE --json", 3,
         "\"node\":\"<NODE>\",\"status\"|\"capacity_gb\":100,\"result\":\"failed\"|\"name\":\"bad\","
         "\"result\":\"failed\",\"text\"|\"table\":\"node\""},
        {"certify verify absent CAROL", 2, "absent"},
        {"STATUS=0 node adopt c --yes", 0, "<NODE> is registered; it will receive"},
        {"STATUS=1 node adopt c --yes", 0, "but not active"},
        {"SUBJECTS=1 exec n --json", 0, "\"workload\":\"cd0{62}\"|subject workload cd0{62}"},
        {"rent --json", 0, "\"owner\":\"<BOB>\"|\"table\":\"lease\""},
        {"CLAIMED=1 run p --data d --public", 2, "to release d|!run p"},
        {"CLAIMED=1 run p --data d -q --public", 2, "!waiting"},
        {"FULL=1 OUTPUT=x{9000} run p --public", 2, "writing standard output"},
        {"FULL=1 exec n", 2, "writing standard output"},
        {"run p --no-wait --json --public", 0, "\"workload\":{"},
        {"multiply a b --no-wait --json --public", 0, "\"workloads\":[{"},
    };
    (void)unused;
    RUN_WITH_KEYS(lines);
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_transfer_and_stake_sign_without_consent),
        cmocka_unit_test(rent_covers_the_spaces_within_one_limit),
        cmocka_unit_test(each_node_command_takes_its_own_options),
        cmocka_unit_test(workloads_get_their_options_and_pass_on_their_status),
        cmocka_unit_test(adoption_shows_its_plan_and_what_was_registered),
        cmocka_unit_test(an_estimate_of_a_program_includes_its_run),
        cmocka_unit_test(accusations_and_manifests_have_their_members),
        cmocka_unit_test(a_wrong_product_is_not_printed),
        cmocka_unit_test(only_what_was_paid_is_reported),
        cmocka_unit_test(results_name_their_keys),
        cmocka_unit_test(a_terminal_is_asked_and_gets_no_control_characters),
    };
    return cmocka_run_group_tests(tests, open_home, rig_end);
}
