#!/bin/bash
# A project of somebody else makes tests of its stories: about the network of dsdn, and about a catalogue of its own.
# usage: test_stories.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
build=$(dirname "$(realpath "$1")")
source_dir=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
succeeds cmake --install "$build" --prefix "$work/installed" --component development

# The neutral catalogue under another name stands for one that the engine has never seen.
mkdir -p project/roles/mine project/stories/node project/own/chunk
for file in neutral.c neutral.h events.def tables.def; do
    sed 's/neutral/mine/g; s/NEUTRAL/MINE/g' "$source_dir/roles/neutral/$file" >"project/roles/mine/${file/neutral/mine}"
done
cp "$source_dir"/replay-fixtures/node-status/* project/stories/node
cat >project/own/chunk/story.txt <<'END'
title  A chunk and its holder
why    The first thing that this network is for.
keys   node1
hashes photo

batch
  authority
    event NodeRegistered {"timestamp": "@+0", "node": "$node1", "capacity": 1000, "zone": 1}
    event ChunkDeclared {"timestamp": "@+0", "chunk": "%photo", "uploader": "$node1", "size": "10", "rf": 3, "policy": 0, "meta": ""}
    event ReplicaAdded {"timestamp": "@+0", "chunk": "%photo", "node": "$node1", "index": 0, "proof": "%photo"}
    event ReplicaAdded gives=NO_EFFECT {"timestamp": "@+0", "chunk": "%photo", "node": "$node1", "index": 0, "proof": "%photo"}
expect chunk %photo {"size": 10, "replicas": ["$node1"]}
END
cat >project/CMakeLists.txt <<'END'
cmake_minimum_required(VERSION 3.22)
project(mine LANGUAGES C)
enable_testing()
find_package(dsdn REQUIRED)
add_library(mine STATIC roles/mine/mine.c)
target_include_directories(mine PUBLIC .)
target_link_libraries(mine PUBLIC dsdn::statemachine)
dsdn_add_stories(stories)
dsdn_add_stories(own PREFIX mine CATALOGUE mine_catalogue LIBRARY mine)
END
succeeds cmake -S project -B out -DCMAKE_PREFIX_PATH="$work/installed"
succeeds cmake --build out
succeeds out/dsdn_stories_mine_catalogue record project/own/chunk
succeeds out/dsdn_stories_mine_catalogue check project/own
succeeds ctest --test-dir out --output-on-failure
grep -q ' story_node .*Passed' log && grep -q ' mine_chunk .*Passed' log || fail "no test is named after its story: $(cat log)"
# CTest finds what `fixture check` finds, without a new configuration.
for name in "node/a \"b;\$c" .hidden lost; do cp -r "$source_dir/replay-fixtures/node-status" "project/stories/$name"; done
rm project/stories/lost/story.txt
ctest --test-dir out >log 2>&1 && fail "a lost story passes"
for result in 'story_node/a .*Passed' 'story_.hidden .*Disabled' 'story_lost .*Failed'; do
    grep -q "$result" log || fail "no $result: $(cat log)"
done
# What a story says is held against what happens.
sed -i 's/gives=NO_EFFECT //' project/own/chunk/story.txt
ctest --test-dir out -R mine_chunk --output-on-failure >log 2>&1 && fail "a wrong story passes"
grep -q 'ReplicaAdded gives NO_EFFECT; the story expects OK' log || fail "the failure does not say what happened: $(cat log)"
exit $failed
