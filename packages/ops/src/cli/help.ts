// What `--help` says.

export const help = `What the nodes of a cluster do, from the admin endpoint of any of them.

  npx @actor/ops status        is something wrong, and how are the nodes and their parts?
  npx @actor/ops top           what they do at this moment, every two seconds; q ends it
  npx @actor/ops shards        which node owns how many shards of each kind of entities
  npx @actor/ops raft          the Raft groups, and how far each node is
  npx @actor/ops workflows     how many runs are in each state, and which are stuck
  npx @actor/ops workflows list WORKFLOW             its stuck runs, the newest first
  npx @actor/ops workflows show WORKFLOW ID          a run's error and its stack
  npx @actor/ops workflows retry WORKFLOW ID         with --all in place of ID,
  npx @actor/ops workflows cancel WORKFLOW ID [WHY]  all its stuck runs
  npx @actor/ops watch         a line for each thing that goes wrong, is over, or changes
  npx @actor/ops leave NODE    NODE leaves for good, before you stop it to scale down
  npx @actor/ops set NODE NAME=VALUE…      changes settings of NODE, until its process ends
  npx @actor/ops set-cluster NAME=VALUE…   changes leaseMs or electionTimeoutMs of all nodes
  npx @actor/ops upgrade                   after a deploy that stays: lets the stores find entities
  npx @actor/ops dev [--port 9800] FILE    runs FILE, again after each change, with a console
                                           for each node; options of Node go before FILE

Secrets and certificates come from files: transport.secret=@new.txt,@old.txt

  --url URL          the admin endpoint (ACTOR_OPS_URL; http://127.0.0.1:9464)
  --token TOKEN      its token, if it has one (ACTOR_OPS_TOKEN); a change always needs it
  --json             for programs: JSON; of top and watch, a line each time
  --interval-ms MS   from one look to the next: status takes two (2000)
  --drain-ms MS      leave: still serves, but is not ready, for so long (5000)
  --deadline-ms MS   leave: may take so long after that (20000)
                     set-cluster, upgrade: waits so long until all nodes have it

Options of workflows:

  --state STATE      list, cancel --all: runs in this state (stuck)
  --error TEXT       list, --all: runs whose error contains TEXT
  --limit N          list: runs per page (50); --all lists every page
  --after CURSOR     list: the next page
  --reason WHY       cancel: the reason that is stored with each run
  --yes              confirms --all, and asks no questions
  --allow-steps-after-failure
                     retry: also runs in which steps ran after the failure

Exit codes: 0 all is well; 1 status found something wrong, runs are stuck, or
nodes don't have a change yet; 2 a mistake in the command; 3 the endpoint did
not answer, or refused; 130 broken off.
`;
