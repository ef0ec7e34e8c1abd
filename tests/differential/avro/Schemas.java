import java.util.*;

/** Generates a schema as a JSON tree. Two generators with different noise make similar schemas from the same seed. */
final class Schemas {
    private static final String[] PRIMITIVES = {"null", "boolean", "int", "long", "float", "double", "string", "bytes"};
    private final SplittableRandom noise;
    private final int changePercent;
    private final List<String> defined = new ArrayList<>();

    /** A type, its label in a union, and a valid default value. */
    record Type(Object json, String label, Object example) {}

    Schemas(SplittableRandom noise, int changePercent) {
        this.noise = noise;
        this.changePercent = changePercent;
    }

    Type type(long seed, String space, int depth, boolean inUnion) {
        var dice = new SplittableRandom(seed);
        if (!inUnion && changed()) {
            return union(List.of(primitive(noise), type(seed, space, depth, true)));
        }
        int kind = depth == 0 && dice.nextInt(4) > 0 ? 11 : dice.nextInt(depth > 3 ? 6 : 12);
        if (changed() && noise.nextInt(4) == 0) kind = noise.nextInt(6);
        if (kind == 4) return named("enum", dice, space, depth);
        if (kind == 5) return named("fixed", dice, space, depth);
        if (kind >= 10) return named("record", dice, space, depth);
        if (kind == 6 || kind == 7) {
            Type item = type(dice.nextLong(), space, depth + 1, false);
            return kind == 6
                ? new Type(object("type", "array", "items", item.json), "array", Collections.singletonList(item.example))
                : new Type(object("values", item.json, "type", "map"), "map", object("k", item.example));
        }
        if (kind < 4 || inUnion) return primitive(dice);
        if (dice.nextInt(3) == 0 && !defined.isEmpty()) { // an earlier or an enclosing type
            return new Type(List.of("null", defined.get(dice.nextInt(defined.size()))), "union", null);
        }
        var branches = new ArrayList<Type>();
        for (long branch : members(dice, 1)) branches.add(type(branch, space, depth + 1, true));
        return union(branches);
    }

    private Type union(List<Type> branches) {
        var distinct = new LinkedHashMap<String, Object>();
        for (Type branch : branches) distinct.putIfAbsent(branch.label, branch.json);
        return new Type(distinct.values(), "union", branches.get(0).example);
    }

    private Type primitive(SplittableRandom dice) {
        int index = dice.nextInt(8);
        if (changed() || changed()) index = index >= 6 ? index ^ 1 : noise.nextInt(1, 6);
        String name = PRIMITIVES[index];
        Object[] examples = {null, true, -7, 1L << 40, 1.5, noise.nextBoolean() ? 1e21 : 0.1, "\"\u20ac\n\u001f", "\u00fe\u0001"};
        var json = object("type", name);
        if (noise.nextInt(3) > 0) return new Type(noise.nextBoolean() ? name : json, name, examples[index]);
        json.putAll(object("precision", 30, "scale", noise.nextInt(3)));
        json.put("logicalType", List.of("decimal", "date", "timestamp-millis", "timestamp-micros").get(noise.nextInt(4)));
        return new Type(decorated(json), name, examples[index]);
    }

    private Type named(String kind, SplittableRandom dice, String outerSpace, int depth) {
        String name = "T" + dice.nextInt(400), space = List.of("", "a", "a.b", outerSpace, outerSpace).get(dice.nextInt(5));
        var json = object("type", kind);
        if (changed()) {
            if (noise.nextInt(3) > 0) json.put("aliases", List.of(space + "." + name));
            if (noise.nextBoolean()) name += "x"; else space = "c";
        }
        String full = space.isEmpty() ? name : space + "." + name;
        json.putAll(!space.isEmpty() && noise.nextBoolean() ? object("name", full) : object("name", name, "namespace", space));
        if (!space.isEmpty()) defined.add(full); // Java 1.12 cannot always refer to the others
        Object example;
        if (kind.equals("fixed")) {
            int size = dice.nextInt(12) + (changed() ? 1 : 0);
            json.put("size", size);
            if (noise.nextBoolean()) json.putAll(object("logicalType", "decimal", "precision", 4));
            example = "\u00e9".repeat(size);
        } else if (kind.equals("enum")) {
            var symbols = members(dice, 1).stream().map(seed -> "S" + (seed & 1023)).toList();
            json.put("symbols", symbols);
            example = symbols.get(0);
            if (noise.nextInt(3) == 0) json.put("default", example);
        } else {
            var examples = object();
            var fields = new ArrayList<Object>();
            for (long seed : members(dice, 0)) fields.add(field(seed, space, depth, examples));
            json.put("fields", fields);
            example = examples;
        }
        return new Type(decorated(json), full, example);
    }

    private Object field(long seed, String space, int depth, Map<String, Object> examples) {
        String name = "f" + (seed & 1023);
        Type type = type(seed, space, depth + 1, false);
        var json = object("type", type.json);
        if (changed()) {
            if (noise.nextInt(3) > 0) json.put("aliases", List.of(name));
            name += "x";
        }
        json.put("name", name);
        if (noise.nextInt(3) > 0) json.put("default", type.example);
        if (noise.nextInt(8) == 0) json.put("order", noise.nextBoolean() ? "ascending" : "descending");
        examples.put(name, type.example);
        return decorated(json);
    }

    /** The seeds of fields, symbols or branches; noise adds, removes and moves some. */
    private List<Long> members(SplittableRandom dice, int least) {
        var seeds = new ArrayList<Long>();
        for (int count = dice.nextInt(1, 5); count > 0; count--) seeds.add(dice.nextLong());
        if (changed() || changed()) seeds.add(noise.nextLong());
        if (changed() && seeds.size() > least) seeds.remove(noise.nextInt(seeds.size()));
        if (changed()) Collections.reverse(seeds);
        return seeds;
    }

    private Object decorated(Map<String, Object> json) {
        if (noise.nextInt(6) == 0) json.put("doc", noise.nextBoolean() ? "" : "a/\u00e4\t\ud83d\ude00");
        if (noise.nextInt(6) == 0) json.put("extra", object("z", List.of(1, 2.5e-7), "a", null));
        var keys = new ArrayList<>(json.keySet());
        Collections.shuffle(keys, new Random(noise.nextLong()));
        var shuffled = object();
        for (String key : keys) shuffled.put(key, json.get(key));
        return shuffled;
    }

    private boolean changed() {
        return noise.nextInt(100) < changePercent;
    }

    private static Map<String, Object> object(Object... pairs) {
        var map = new LinkedHashMap<String, Object>();
        for (int i = 0; i < pairs.length; i += 2) map.put((String) pairs[i], pairs[i + 1]);
        return map;
    }
}
