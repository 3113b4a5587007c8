// Tells what ZooKeeper's own classes make of settings. Each line of the input is a case, with fields
// between tabs: `file LINE`, `flag NAME=VALUE`, `fresh` (load the classes again, because many read
// their properties only once) and `ask STEPS`. The answer has a field for each question.
//
// STEPS begin with a class below org.apache.zookeeper, or with `config`, the parsed file. Each
// further step is `new`, a field or a method. `jdk METHOD NAME` calls a reader of the JDK.

import java.io.*;
import java.lang.reflect.*;
import java.net.*;
import java.util.*;

public class ValueJudge {
  static final String PACKAGE = "org.apache.zookeeper.";
  static File folder;
  static ClassLoader loader;
  static Object config;

  /** Loads ZooKeeper's classes itself, and shares those of libraries. */
  static class Fresh extends URLClassLoader {
    Fresh(URL[] jars) {
      super(jars, ClassLoader.getSystemClassLoader());
    }

    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
      if (!name.matches("org\\.apache\\.(zookeeper|jute)\\..*")) return super.loadClass(name, resolve);
      Class<?> loaded = findLoadedClass(name);
      return loaded == null ? findClass(name) : loaded;
    }
  }

  public static void main(String[] args) throws Exception {
    folder = new File(args[0]);
    List<URL> jars = new ArrayList<>();
    for (String jar : System.getProperty("java.class.path").split(":")) {
      if (new File(jar).getName().startsWith("zookeeper")) jars.add(new File(jar).toURI().toURL());
    }
    Properties initial = (Properties) System.getProperties().clone();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      System.setProperties((Properties) initial.clone());
      Properties file = new Properties();
      List<String> questions = new ArrayList<>();
      for (String field : line.split("\t")) {
        String[] parts = field.split(" ", 2);
        if (parts[0].equals("fresh")) loader = new Fresh(jars.toArray(new URL[0]));
        else if (parts[0].equals("file")) file.load(new StringReader(parts[1]));
        else if (parts[0].equals("ask")) questions.add(parts[1]);
        else System.setProperty(parts[1].split("=", 2)[0], parts[1].split("=", 2)[1]);
      }
      Thread.currentThread().setContextClassLoader(loader);
      try {
        config = make(loader.loadClass(PACKAGE + "server.quorum.QuorumPeerConfig"));
        config.getClass().getMethod("parseProperties", Properties.class).invoke(config, file);
      } catch (InvocationTargetException refusal) {
        config = null;
      }
      List<String> answers = new ArrayList<>();
      for (String question : questions) answers.add(config == null ? "refused" : answer(question));
      System.out.println(String.join("\t", answers));
    }
    System.exit(0);
  }

  static String answer(String question) throws Exception {
    String[] steps = question.split(" ");
    try {
      if (steps[0].equals("jdk")) return String.valueOf(jdk(steps[1], steps[2]));
      Object at = steps[0].equals("config") ? config : loader.loadClass(PACKAGE + steps[0]);
      for (int i = 1; i < steps.length && at != null; i++) at = step(at, steps[i]);
      return String.valueOf(at);
    } catch (InvocationTargetException | LinkageError | NumberFormatException refusal) {
      return "refused";
    }
  }

  static Object jdk(String method, String name) {
    switch (method) {
      case "getBoolean": return Boolean.getBoolean(name);
      case "getInteger": return Integer.getInteger(name);
      case "getLong": return Long.getLong(name);
      case "parseInt": return Integer.parseInt(System.getProperty(name));
      default: return System.getProperty(name);
    }
  }

  static Object step(Object at, String name) throws Exception {
    Class<?> type = at instanceof Class ? (Class<?>) at : at.getClass();
    if (name.equals("new")) return make(type);
    for (; type != null; type = type.getSuperclass()) {
      for (Method method : type.getDeclaredMethods()) {
        if (!method.getName().equals(name)) continue;
        method.setAccessible(true);
        return method.invoke(at, argumentsFor(method));
      }
      for (Field field : type.getDeclaredFields()) {
        if (!field.getName().equals(name)) continue;
        field.setAccessible(true);
        return field.get(at);
      }
    }
    throw new NoSuchFieldException(name);
  }

  static Object make(Class<?> type) throws Exception {
    Constructor<?> shortest = Collections.min(
        Arrays.asList(type.getDeclaredConstructors()),
        Comparator.comparingInt(Constructor::getParameterCount));
    shortest.setAccessible(true);
    return shortest.newInstance(argumentsFor(shortest));
  }

  static Object[] argumentsFor(Executable code) throws Exception {
    List<Object> values = new ArrayList<>();
    for (Class<?> type : code.getParameterTypes()) values.add(type == File.class ? folder : make(type));
    return values.toArray();
  }
}
