def table: if type == "array" and length > 0 and all(type == "array") then map({(.[0]): .[1]}) | add else . end;
def is($id): . as $row | $id | to_entries | all(.value == ($row[.key] | if . == [] or . == null then {} else . end));
def typed($type): ($type // (.type | strings | gsub("^rabbit_|_queue$"; "") | select(. != "classic")) // null) as $kind
  | if $kind then .arguments |= ((objects // {}) + {"x-queue-type": $kind}) else . end;
. as $file | reduce $only[] as [$part, $id, $type] ({}; .[$part] += [
  [($file[$part] // [$id])[] | if $file.vhosts then . else .vhost = $id.vhost end | select(is($id))] | last
  | if $part == "queues" then typed($type)
    elif $part == "parameters" then .value |= (table | (objects | map_values(table)) // .)
    elif $part == "global_parameters" then .value |= table else . end])
| if .users then . + ($file | with_entries(select(.key | test("^rabbit(mq)?_version$")))) else . end
